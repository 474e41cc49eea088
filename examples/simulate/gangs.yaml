# Small jobs and gangs in one queue. Together they ask for about as many cpus as the cluster has: 20 % short jobs,
# 35 % long jobs and 45 % gangs. Timeouts are about three times the mean duration, because users overestimate.
name: gangs
description: short jobs, long jobs and gangs of whole agents in one role, on 32 agents
duration: 12h
compare_claims: true
agents:
  - { name: node, count: 32, resources: "cpus:16;mem:65536" }
frameworks:
  - name: short
    role: batch
    tasks: { resources: cpus:2;mem:8192, length: { lognormal: { median: 8m, sigma: 0.7 } }, timeout: 30m }
    jobs: { tasks: { uniform: { min: 1, max: 8 } } }
    arrivals: { poisson: { every: 54s } }
    scheduler: { builtin: true }
  - name: long
    role: batch
    tasks: { resources: cpus:4;mem:16384, length: { lognormal: { median: 1h, sigma: 0.7 } }, timeout: 4h }
    arrivals: { poisson: { every: 100s } }
    scheduler: { builtin: true }
  - name: gang
    role: batch
    tasks: { resources: cpus:16;mem:65536, length: { lognormal: { median: 45m, sigma: 0.6 } }, timeout: 3h }
    jobs: { gang: true, tasks: { recorded: [2, 2, 4, 4, 8, 16] } }
    arrivals: { poisson: { every: 22m } }
    scheduler: { builtin: true }

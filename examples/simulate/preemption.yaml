# A sweep keeps the cluster full, and urgent gangs of the same role arrive about once an hour.
# The comparison shows what marking the sweep as preemptible gains and costs.
name: preemption
description: urgent gangs and a preemptible sweep, on 16 agents
duration: 12h
compare_claims: true
agents:
  - { name: node, count: 16, resources: "cpus:16;mem:65536" }
frameworks:
  - name: sweep
    role: ml
    tasks: { resources: cpus:4;mem:16384, length: { exponential: 30m }, preemptible: true, grace: 30s }
    scheduler: { builtin: true }
  - name: train
    role: ml
    tasks: { resources: cpus:16;mem:65536, length: 30m, priority: 80 }
    jobs: { gang: true, tasks: 4 }
    arrivals: { poisson: { every: 1h } }
    scheduler: { builtin: true }

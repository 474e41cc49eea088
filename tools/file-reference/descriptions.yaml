# Descriptions of the keys of documents without `kind`. Those of native documents are on their schemas.
# Types and most defaults come from src/services/spec.
# A key such as app.healthChecks.path takes the entry with the longest matching suffix, so `labels` describes all labels.
# The reference page omits the members of a key whose description begins with "Deprecated" or "Not supported".

# Identity and command
id: Sets the ID, which is a path such as `/shop/web`. Inside a group of apps, the ID can be relative to the group.
cmd: A command line that runs in `/bin/sh`. You cannot set both `cmd` and `args`.
args: The program and its arguments, which run without a shell. With an image, the list replaces the image's CMD.
user: The user that runs the command. If the image [runs the way Docker would run it](docs/reference/containers.md), this is a user defined in the image.
hostUser: Selects which user on the agent's machine owns the container. This key applies if the image runs the way Docker would run it.
env: &env Sets environment variables.
environment: *env
labels: Metadata for other programs.
role: The [role](docs/reference/apps.md) whose resources and quota the tasks use.
dependencies: Lists the IDs of the apps, pods or groups that must be deployed first.
executor: Sets the command that starts a custom executor.
tty: Gives the command a pseudo-terminal.
fetch: &fetch Downloads files into the sandbox before the command starts.
artifacts: *fetch
uri: The URL to download.
extract: Unpacks the file if it is an archive.
executable: Makes the file executable.
cache: Keeps the file in the agent's download cache.
destPath: The file's path in the sandbox.

# Secrets and files
secret: A key of `secrets`, or the name of a secret. `NAME@3` selects version 3.
volumes.secret: Mounts a secret as one read-only file. The value is a key of `secrets`, or the name of a secret.
secrets: Declares local names for [secrets](docs/apps/secrets.md), which other keys can refer to. In a definition file, you can also use a secret's own name without declaring it.
secrets.source: The name of the secret.
pull_secret: Names the secret that holds the registry credentials, in the format of Docker's `config.json`.
pod.pull_secret: Names the secret that holds the registry credentials for each image that has no `pullConfig`.
pullConfig: The long form of `pull_secret`.
files: The [files](docs/apps/secrets.md) to create in the container, by path. A relative path is created in the sandbox. An absolute path requires an image.
pod.files: Creates [files](docs/apps/secrets.md) in every container. The value is a map from paths to sources.
files.from: A local file or directory, relative to the definition file. The deploy command reads it and sends its content.
files.content: The content of the file.
files.encoding: Marks `content` as encoded binary data.
files.directory: With `true`, the path becomes a read-only directory that hides the image's files there. Other entries of `files` may be inside that directory.
files.mode: Octal permission bits with a leading zero. The default is `0400` for a secret and `0444` for other files.
files.uid: The numeric owner. The default is the task's user.
files.gid: The numeric group.
files.writable: Gives each task its own writable copy.

# Resources and placement
priority: A number from 1 to 100, with the default 50. Among the waiting work of one role, work with a higher priority starts first. Changing the priority restarts nothing, and running tasks keep their old priority for preemption.
restart: Whether an instance [restarts after its program exits](docs/reference/apps.md). The default is `always`.
instances: The number of instances, or `all` for [one on each agent](docs/apps/placement.md). If you omit it, an existing app keeps its count.
backup: "[Backs up](docs/operate/backups.md) the persistent volumes. A change restarts nothing."
backup.secret: The secret with restic's settings.
backup.cron: When backups run, as a cron expression.
backup.max_pause: The longest time for which a backup may pause the tasks. The default is `10s`.
backup.exclude: The volumes, host paths and mounts (`SERVICE:PATH`) that need no backup.
backup.keep: Which backups to keep. By default, all backups are kept.
keep.last: The number of newest backups to keep.
keep.hourly: &keep Keeps the last backup of each such period, for this many periods.
keep.daily: *keep
keep.weekly: *keep
keep.monthly: *keep
keep.yearly: *keep
sharedVolumes: The scheduler uses this key to record which project volumes a service mounts. To change the mounts, edit the project's file.
sharedVolumes.volume: The volume, as `PROJECT:NAME`.
sharedVolumes.mode: Read-only or read-write.
autoscale: The scheduler stores an [autoscaling range](docs/apps/autoscaling.md) in this key.
autoscale.min: The minimum number of instances.
autoscale.max: The maximum number of instances.
autoscale.cpu: The target of the CPU usage, as a fraction of `cpus`.
allAgents: "The scheduler stores `instances: all` as this key. You see this key in the output of `app show --json`."
cpus: The number of CPUs, which can be fractional.
mem: Memory, in MB or with a unit, such as `256M`.
disk: Disk space of the sandbox, in MB or with a unit.
gpus: The number of GPUs.
resourceLimits: Lets a task use more than its `cpus` and `mem`, up to these limits.
resourceLimits.cpus: The CPU limit.
resourceLimits.mem: The memory limit in MB.
acceptedResourceRoles: Restricts the tasks to unreserved resources (`*`), or to resources that are reserved for the app's role.
spread: "[Spreads the instances evenly](docs/apps/placement.md) over the values of these agent attributes."
unique: Allows only one instance for each value of these agent attributes. Use `hostname` to allow one instance on each agent.
where: Attribute values that an agent must have.
app.constraints: &constraints Lists placement constraints in the form `[field, operator, value]`. The operator is `UNIQUE`, `CLUSTER`, `GROUP_BY`, `MAX_PER`, `LIKE`, `UNLIKE` or `IS`.
placement: Restricts the agents on which tasks run.
pod.constraints: *constraints
run.constraints: *constraints
placement.constraints: Placement constraints, which must all hold.
fieldName: &field An agent attribute, or `hostname`.
attribute: *field
operator: An operator, as in the `constraints` of an app.
constraints.value: The operator's argument.

# Images
image: &image A container [image](docs/apps/image.md), such as `nginx:1.27`.
imageSemantics: Selects whether the image runs the way Docker would run it, or [the way Mesos would](docs/reference/containers.md).
entrypoint: Replaces the image's ENTRYPOINT, and discards its CMD.
workdir: Replaces the image's WORKDIR.
stop_signal: Replaces the image's STOPSIGNAL.
shm_size: The size of `/dev/shm`, in MB or with a unit.
hostname: The container's host name.
ulimits: "Resource limits of the container's processes, such as `{nofile: 4096}`. -1 means unlimited."
soft: The limit that applies at the start.
hard: The value up to which a process can raise its limit.
cap_add: "[Capabilities](docs/reference/apps.md) to add to the default set, or `ALL`."
cap_drop: Capabilities to remove from the default set, or `ALL`.
init: Runs a small init process as process 1 of the container.
run.groups: Additional Unix groups for the user that runs the program in the image.
container: Defines the container in Marathon's syntax. The keys `image`, `ports` and `volumes` are shorthands for parts of this key.
container.type: "`DOCKER` uses the agent's Docker Engine if it has one. `MESOS` always uses the built-in runtime."
docker: Selects the image and its options.
forcePullImage: &pull Checks the registry at each launch, even if the image is cached.
forcePull: *pull
docker.privileged: Runs a privileged container. It requires a Docker Engine.
parameters: "[Options of `docker run`](docs/reference/containers.md)."
parameters.key: The option's name without the leading dashes.
parameters.value: The option's value.
linuxInfo: Linux settings of the built-in runtime.
seccomp: The system call filter.
seccomp.profileName: The name of a seccomp profile on the agent.
unconfined: Disables the filter.
ipcInfo: The IPC namespace and shared memory.
ipcInfo.mode: Selects whether the container has its own IPC namespace or shares its parent's. Pods support only `PRIVATE`.
shmSize: The size of `/dev/shm` in MB.

# Networks and ports
app.ports: "[Named ports](docs/reference/apps.md), such as `{http: 8000}`. Without an image, 0 means any free host port. The list form is deprecated."
networks: Lists the [networks](docs/reference/containers.md) that the tasks join.
networks.mode: Selects a named CNI network, the agent's bridge or the host network.
networks.name: The network's name. Mode `container` requires it.
portDefinitions: Declares ports on the host network.
portDefinitions.port: &service The service port for load balancers. 0 allocates one.
servicePort: *service
requirePorts: Uses the numbers in `portDefinitions` as host ports too.
portMappings: Ports on a bridge or container network.
containerPort: The port inside the container.
hostPort: The port on the agent. 0 means any free port.
protocol: The protocol.
portDefinitions.name: &portName The port's name in environment variables and DNS.
portMappings.name: *portName
endpoints.name: *portName
networkNames: The networks to which the port applies.
routes: Lists up to 20 addresses at which an ingress serves the app. Each address is a URL, or an object with `url` or `listen`. Changing the routes does not restart any task.
routes.url: A URL such as `https://shop.example.com/api`. The host can be `*.example.com` or `*`.
listen: A port of the ingress that forwards plain TCP.
routes.port: The name or number of the app's port. The default is the first TCP port.
routes.portIndex: The position of the app's port, counted from 0. You cannot set both `portIndex` and `port`.
strip_path: Removes the route's path from each request.
stripPath: The API's name for `strip_path`.
middlewares: The names of Traefik middlewares that the ingress defines.
scope: The name of a network scope. An app or job can reach an app by name if both have the same role and the same `scope`. This key selects the bridge network, and cannot be combined with the container type `DOCKER`.
aliases: Gives the app up to 20 additional host names. Other tasks in the same network scope can use them to reach the app. Changing the aliases does not restart any task.

# Volumes
app.volumes: "[Persistent volumes](docs/apps/keep-data.md) and their sizes, such as `{/data: 10G}`."
container.volumes: Volumes. Each has one of `hostPath`, `persistent` and `external`.
containerPath: &mount The mount point. A relative path is in the sandbox.
mountPath: *mount
volumes.mode: Mounts the volume read-only or, by default, writable.
hostPath: &host The path on the agent to mount.
volumes.host: *host
persistent: A volume on the agent's disk that outlives the task.
persistent.size: The size in MB.
persistent.type: The [disk type](docs/reference/agents.md). The default is `root`, or `mount` with a profile.
maxSize: The size of the largest `mount` disk to use, in MB.
persistent.profileName: The profile that the disk must have.
persistent.constraints: Constraints on the disk, such as `[path, LIKE, /mnt/ssd.*]`.
external: A volume of a Docker volume driver.
external.name: The volume's name in the driver.
provider: It must be `dvdi`.
external.size: The size, which is passed to the driver.
external.options: Options of the driver. `dvdi/driver` names the driver.

# Checks
health: One health check, with one of `http`, `https`, `tcp` and `cmd`. The defaults are those of `healthChecks`.
health.http: The path to request over HTTP.
health.https: The path to request over HTTPS.
tcp: Opens a TCP connection.
health.cmd: &probe A shell command that must exit with status 0.
command.value: *probe
health.port: The port's name or number. The default is the first port.
health.interval: The time between checks, such as `10s`.
health.timeout: The time after which a check fails.
health.grace: &grace The time after the start during which failures are ignored, until a check passes.
gracePeriodSeconds: *grace
failures: &failures The number of consecutive failures after which the task is killed. 0 never kills it.
maxConsecutiveFailures: *failures
healthChecks: Defines health checks in Marathon's syntax. The key `health` is a shorthand for this key.
healthChecks.protocol: The kind of check. The agent runs `COMMAND` and `MESOS_*` checks, and the built-in scheduler [runs the other kinds](docs/apps/health-checks.md).
healthCheck: A health check that the agent runs, with one of `http`, `tcp` and `exec`.
check: Defines a check that is only informational. Its result is reported, but has no effect on the task. Set one of `http`, `tcp` and `exec`.
http: Sends an HTTP request.
exec: Runs a command.
healthChecks.command: The command of a `COMMAND` check.
exec.command: The command, with either `shell` or `argv`.
path: The path to request.
port: The number of the port to check.
portIndex: The position of the port to check, from 0.
portName: &checked The name of the port to check.
endpoint: *checked
scheme: The URL scheme.
ipProtocol: The IP version that the agent uses for the check.
intervalSeconds: The time between checks.
timeoutSeconds: The time after which a check fails.
delaySeconds: The time before the first check.
readinessChecks: Lists HTTP checks that a new instance must pass before a deployment continues.
readinessChecks.name: The check's name in results.
httpStatusCodesForReady: The response codes that mean ready.
preserveLastResponse: Shows the body of the last response in the API.

# Updates and failures
rollout: Configures [rolling updates](docs/apps/update.md).
canary: The number of new instances that start first and wait for promotion.
auto_promote: Continues automatically when the canaries are ready.
autoPromote: The API's name for `auto_promote`.
min_healthy: How long a new instance must stay healthy before it counts as ready, such as `30s`.
minHealthySeconds: The API's name for `min_healthy`.
deadline: The update fails if no new instance becomes ready for this long, such as `10m`.
deadlineSeconds: The API's name for `deadline`.
on_failure: The action after a failed update. With `none`, the update keeps trying.
onFailure: The API's name for `on_failure`.
drain: How long an old instance keeps running after it is removed from service discovery, so that its open requests can finish.
drainSeconds: The API's name for `drain`.
on_secret_change: Selects whether a new version of a secret replaces the instances. The default is `restart`.
onSecretChange: The API's name for `on_secret_change`.
upgradeStrategy: &upgrade Limits how many instances may be stopped or added during an update. Persistent volumes [change the defaults](docs/reference/volumes.md).
upgrade: *upgrade
minimumHealthCapacity: The fraction of the instances that stays ready.
maximumOverCapacity: The fraction of additional instances that can run.
grace: The time between the stop signal and SIGKILL, such as `30s`.
taskKillGracePeriodSeconds: Sets the same time as `grace`, in seconds.
killSelection: Selects which instances stop first when you scale down.
backoffSeconds: &backoff Sets the delay before the first restart of a failed task, in seconds.
backoff.backoff: *backoff
backoffFactor: The restart delay is multiplied by this factor after each failure.
maxLaunchDelaySeconds: &maxDelay Sets the maximum delay before a restart, in seconds.
backoff.maxLaunchDelay: *maxDelay
unreachableStrategy: Controls what happens to instances on an [unreachable agent](docs/reference/apps.md). With `disabled`, the scheduler waits for the agent indefinitely.
inactiveAfterSeconds: The time until a replacement starts.
expungeAfterSeconds: The time until the instance is removed. If it returns later, it is killed.

# Pods
containers: Lists the containers of each instance.
containers.name: The container's name, which is unique in the pod.
shell: A command line that runs in `/bin/sh`.
argv: The program and its arguments, without a shell.
overrideEntrypoint: Runs `argv` without the image's ENTRYPOINT.
resources: The container's resources.
endpoints: The container's ports.
containers.image: The container's image.
image.kind: The image format. Every image is pulled as a Docker image.
image.id: *image
volumeMounts: The pod's volumes that this container mounts.
volumeMounts.name: The name of an entry in the pod's `volumes`.
readOnly: Mounts the volume read-only.
lifecycle: Settings for stopping the container.
killGracePeriodSeconds: The time between SIGTERM and SIGKILL.
pod.volumes: "Defines [volumes](docs/apps/pods.md) that the containers can share. A volume that has only a name is temporary."
volumes.name: The name that `volumeMounts` uses.
scaling: Sets the number of instances in Marathon's syntax. The key `instances` is a shorthand for this key.
scaling.kind: The scaling policy.
scheduling: Configures placement, updates and restarts.
scheduling.backoff: The delay before a failed instance restarts.
pod.executorResources: Reserves resources for each instance, in addition to the resources of its containers.
legacySharedCgroups: Applies the resource limits to the whole pod instead of each container.

# Jobs
job.id: Sets the job's ID, such as `report` or `team.report`.
description: Describes the job in free text.
run: The task that each run starts.
ucr: Selects an image in Metronome's syntax. The image [runs the way Mesos would run it](docs/reference/containers.md).
ucr.image: The image and its options.
run.volumes: Mounts paths of the agent's file system in the container.
retries: How many more attempts a run gets after its first attempt fails.
run.timeout: "Kills the run when its attempts have taken this long in total, such as `2h`. The flag `--timeout` is different: it only makes a command stop waiting."
run.restart: Configures retries in Metronome's syntax.
policy: "`ON_FAILURE` retries without a limit, unless `retries` is set."
activeDeadlineSeconds: Stops retries this long after the run was created.
array: Runs one task for each index, such as `0-999%50` or `1,5,10-20:5`. The number after `%` limits how many run at once.
max_failures: Stops an array when this many indexes have failed. By default, all indexes run.
nodes: Starts this many tasks together, each on its own agent. A job cannot have both `nodes` and `array`.
run.priority: A number from 1 to 100. Among the waiting work of one role, work with a higher priority starts first. The default is 50, or 10 with `preemptible`.
preemptible: Allows the run to be killed for more urgent work, and to start again later.
wait: How long a run may wait for resources, such as `12h`. The default is `unlimited`, except that an existing job whose limit is one hour keeps that limit. The first attempt of a scheduled run is limited by `catch_up` instead.
run.maxLaunchDelay: This key is Metronome's equivalent of `wait`, in seconds. If both keys are set, `wait` applies.
after: The IDs of up to 100 parent jobs. The job runs each time all its parents have succeeded. A job cannot have both `after` and a schedule.
job.dependencies: Lists the job's parent jobs. This key is Metronome's equivalent of `after`.
dependencies.id: The ID of a parent job.
suspended: With `true`, the job does not start when its parent jobs succeed.
schedule: Sets the job's [schedule](docs/batch/schedules.md).
schedules: Gives the job several schedules. A job cannot have both `schedules` and `schedule`.
schedule.id: &scheduleId The schedule's ID within the job.
schedules.id: *scheduleId
cron: A cron expression, such as `0 2 * * *`.
dialect: Selects how the day of the month and the day of the week combine in the cron expression.
timezone: A time zone such as `Europe/Berlin`. The default is UTC.
start: No run is due before this time, such as `2030-01-02T03:04:00Z`.
timeZone: Another spelling of `timezone`.
overlap: The action if the previous run is still active. The default is `allow`.
concurrencyPolicy: Metronome's name for `overlap`.
catch_up: How late a run can still start. A delay of one minute is always allowed. The default is `15m`.
startingDeadlineSeconds: Metronome's name for `catch_up`.
enabled: "`false` suspends the schedule."

# Groups
apps: Lists the group's apps.
pods: Lists the group's pods.
group.groups: Lists the groups inside this group.
enforceRole: Requires the group's apps to use the group's name as their role. `app import` and the API apply this key, but `app deploy` ignores it.

# Deprecated keys
uris: Deprecated. Use `fetch`.
ipAddress: &networks Deprecated. Use `networks`.
docker.network: *networks
docker.portMappings: Deprecated. Use `container.portMappings`.

# Keys without effect
version: &ignored mesoctl accepts this key and ignores it.
versionInfo: *ignored
residency: *ignored
app.executorResources: *ignored
shared: *ignored
ignoreHttp1xx: *ignored
check.http.scheme: *ignored
image.labels: *ignored
ucr.privileged: *ignored
nextRunAt: *ignored
activeRuns: *ignored
history: *ignored
historySummary: *ignored

# Keys that are rejected
credential: &unsupported Not supported.
pod.linuxInfo: *unsupported
pod.scope: *unsupported
pod.aliases: *unsupported
run.volumes.persistent: *unsupported
run.volumes.external: *unsupported

# Sourced by the launchers for `master start`, because a running Node process cannot change its heap limit.
# src/base/system/heap-flags.ts applies the same rule.

# Prints the flags that give the heap half of the memory of the machine or cgroup, and size the pool of GC threads.
# Settings in NODE_OPTIONS win. $1 is the root directory, for tests.
heap_flags() {
  read -r _ kib _ < "$1/proc/meminfo" || return
  mib=$((kib / 1024))
  while IFS=: read -r _ controllers path; do
    case ,$controllers, in
      ,,) apply_cgroup_limits "$1/sys/fs/cgroup" "$path" memory.max ;;
      *,memory,*) apply_cgroup_limits "$1/sys/fs/cgroup/memory" "$path" memory.limit_in_bytes ;;
    esac
  done < "$1/proc/self/cgroup"
  case $NODE_OPTIONS in
    *max[-_]old[-_]space[-_]size* | *max[-_]heap[-_]size*) ;;
    *) echo "--max-old-space-size=$((mib / 2))" ;;
  esac
  case $NODE_OPTIONS in
    *max[-_]semi[-_]space[-_]size*) ;;
    *) if [ "$mib" -ge 4096 ]; then echo --max-semi-space-size=32; fi ;;
  esac
  # With up to four cores, Node's four GC threads would starve the main thread. 0 means one thread fewer than cores.
  read -r cpus < "$1/sys/devices/system/cpu/online"
  case $NODE_OPTIONS,$cpus in
    *v8[-_]pool[-_]size*) ;;
    *,0 | *,0-[1-3]) echo --v8-pool-size=0 ;;
  esac
} 2> /dev/null

# Lowers `mib` to the limits in the file $3 of the cgroup $2 and its ancestors, in the hierarchy at $1.
apply_cgroup_limits() {
  if read -r bytes < "$1$2/$3" && [ "$bytes" != max ] && [ $((bytes / 1048576)) -lt "$mib" ]; then
    mib=$((bytes / 1048576))
  fi
  case $2 in */*) apply_cgroup_limits "$1" "${2%/*}" "$3" ;; esac
}

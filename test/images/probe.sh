#!/bin/sh
# Describes its own process and container, one "KEY VALUE" a line. With the argument "exec" it prints the description and exits.
# Otherwise it writes /report/started, waits for a signal, and writes /report/stopped.

describe_process() {
  grep -E '^(Uid|Gid|Groups|Umask|NoNewPrivs|Cap(Prm|Eff|Bnd|Amb)):' /proc/$$/status
  echo "workdir $(pwd -P) $(stat -c '%u:%g %a' .)"
  printf 'argument <%s>\n' "$0" "$@"
  xargs -0 printf 'env %s\n' </proc/$$/environ
  echo "hostname $(hostname) $(cat /etc/hostname)"
}

describe_container() {
  if [ $$ = 1 ]; then echo 'process 1'; else echo "process child of $PPID"; fi
  echo "shm $(stat -f -c '%b*%S' /dev/shm) $(stat -c %a /dev/shm)"
  stat -c 'file %n %u:%g %a' / /tmp
  find /srv -exec stat -c 'file %N %u:%g %a' {} + | sort
  for path in /srv/*; do
    if [ -w "$path" ]; then echo "writable $path"; fi
  done
}

stop() {
  # The child's exit status shows whether the stop signal had reached it too.
  kill -KILL "$child"
  wait "$child"
  printf 'childStatus %s\nsignal %s\n' $? "$1" >/report/partial
  mv /report/partial /report/stopped
  exit 0
}

if [ "$1" = exec ]; then
  describe_process "$@"
  exit
fi

sleep 3600 &
child=$!
for signal in HUP INT QUIT TERM USR1 USR2 WINCH PWR 37; do trap "stop $signal" $signal; done
for path in /dev/stdout /dev/stderr /proc/1/fd/1; do
  if echo probe >>$path; then echo "writable $path" >>/report/partial; fi
done
{ describe_process "$@"; describe_container; } >>/report/partial
if [ -n "$AFTER_REPORT" ]; then eval "$AFTER_REPORT"; fi
mv /report/partial /report/started
wait

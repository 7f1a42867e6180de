#!/usr/bin/env bash
# Stands in for systemctl where no systemd runs. It starts and stops services as their units say,
# without the sandbox, and leaves the rest to the real program.
set -euo pipefail

words=()
for word in "$@"; do [[ $word == -* ]] || words+=("$word"); done
value() { sed -n "s/^$1=[-+]\{0,1\}//p" "/lib/systemd/system/$unit"; }
is_active() { [ -e "/run/$unit.pid" ] && [ -e "/proc/$(<"/run/$unit.pid")" ]; }

stop() {
  ! is_active || kill "$(<"/run/$unit.pid")"
  while is_active; do sleep 0.05; done
}

start() {
  ! is_active || return 0
  local user command file
  user=$(value User) file=$(value EnvironmentFile)
  [ -z "$(value RuntimeDirectory)" ] ||
    install -d -o "$user" -g "$user" -m 750 "/run/$(value RuntimeDirectory)"
  sh -c "$(value ExecStartPre)"
  command="set -a; $(value Environment)
    $([ ! -e "$file" ] || cat "$file")
    umask $(value UMask); cd /$(value WorkingDirectory)
    exec setpriv --reuid=$user --regid=$(value Group) --clear-groups --no-new-privs $(value ExecStart)"
  if [ "$(value Type)" = oneshot ]; then exec sh -uec "$command"; fi
  : >"/var/log/$unit"
  setsid sh -uec "$command" >>"/var/log/$unit" 2>&1 </dev/null &
  echo $! >"/run/$unit.pid"
  until [ "$(value Type)" = exec ] || grep -q ' ready$' "/var/log/$unit"; do
    is_active || { cat "/var/log/$unit" >&2 && exit 1; }
    sleep 0.05
  done
}

case ${words[0]:-} in
  daemon-reload) ;;
  enable) SYSTEMD_OFFLINE=1 exec systemctl.real "${words[@]}" ;;
  start | stop | restart | is-active)
    for unit in "${words[@]:1}"; do
      [[ $unit == *.* ]] || unit=$unit.service
      case ${words[0]} in start) start ;; stop) stop ;; restart) stop && start ;; *) is_active ;; esac
    done
    ;;
  *) SYSTEMD_OFFLINE=1 exec systemctl.real "$@" ;;
esac

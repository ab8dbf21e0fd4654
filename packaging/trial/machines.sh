# Made-up machines on one computer. Each has its own network namespace, and its own throw-away copy of the root folder.
# All can reach the hub's machine, but not each other. The office has no network.
passphrase="a made-up passphrase"

# Starts the calling script again in new namespaces. When it ends, its mounts, networks and processes end with it.
isolate() {
  if [ "$(id -u)" != 0 ]; then
    fail "This script needs root, for its namespaces."
  fi
  if [ $$ != 1 ]; then
    exec unshare --mount --net --pid --fork --kill-child --mount-proc "$0" "$@"
  fi
  # Podman keeps its state in these folders.
  for folder in /run /dev/shm /var/lib/containers; do
    mount --mkdir --types tmpfs trial "$folder"
  done
  # Podman refuses a computer that mixes both versions of cgroups. The container gets no cgroup anyway.
  mount --types cgroup2 trial /sys/fs/cgroup
  ip link add switch type bridge
  ip link set switch up
  last_address=10
}

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

say() { printf '\n== %4d s: %s\n' "$SECONDS" "$*"; }

root_of() { echo "/run/machines/$1/root"; }

add_machine() {
  local machine=$1 layers=/run/machines/$1 root
  root=$(root_of "$machine")
  mkdir -p "$root" "$layers"/{changes,work}
  mount --types overlay --options "lowerdir=/,upperdir=$layers/changes,workdir=$layers/work" "$machine" "$root"
  mount --rbind /dev "$root/dev"
  mount --bind /proc "$root/proc"
  mount --types tmpfs run "$root/run"
  mkdir -p "$root/srv/trial"
  printf '127.0.0.1 localhost %s\n10.85.0.10 hub.example.org\n' "$(hostname)" > "$root/etc/hosts"
  ip netns add "$machine"
  ip -n "$machine" link set lo up
  case $machine in
    office) ;;
    hub) plug_in hub 10 off ;;
    *) plug_in "$machine" $((++last_address)) on ;;
  esac
}

# plug_in MACHINE NUMBER IS_ISOLATED
plug_in() {
  ip link add "to-$1" type veth peer name eth0 netns "$1"
  ip link set "to-$1" master switch up
  bridge link set dev "to-$1" isolated "$3"
  ip -n "$1" address add "10.85.0.$2/24" dev eth0
  ip -n "$1" link set eth0 up
}

# enter MACHINE COMMAND...: becomes this command, which runs as root in the machine's folder /srv/trial.
enter() {
  local machine=$1
  shift
  exec nsenter --net="/run/netns/$machine" chroot "$(root_of "$machine")" env --ignore-environment --chdir=/srv/trial \
    PATH=/srv/trial/fedactors/bin:/usr/sbin:/usr/bin HOME=/srv/trial LANG=C.UTF-8 \
    FEDACTORS_PASSPHRASE="$passphrase" "$@"
}

on() { (enter "$@"); }

# give MACHINE FILE: the user of a node must be able to read the file.
give() { install --mode=644 "$2" "$(root_of "$1")/srv/trial/"; }

# carry FROM FILE TO
carry() { on "$1" cat "$2" > "$(root_of "$3")/srv/trial/${2##*/}"; }

# write MACHINE FILE: the text comes from standard input.
write() { cat > "$(root_of "$1")/srv/trial/$2"; }

# wait_until DESCRIPTION COMMAND...
wait_until() {
  local description=$1 deadline=$((SECONDS + 600))
  shift
  until "$@" > /dev/null 2>&1; do
    if ((SECONDS > deadline)); then
      fail "Ten minutes have passed, but not this: $description."
    fi
    sleep 1
  done
}

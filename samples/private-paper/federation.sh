#!/bin/bash
# Founds a federation on this machine, has its study approved, and runs the nodes until Ctrl+C:
#   federation.sh DATA OUT [PORT]
# The hub listens on PORT and the next port. Each hospital keeps the policy that 'fedactors join' writes.
set -euo pipefail
sample=$(dirname "$(realpath "$0")")
trial=$sample/../stroke-trial
data=$(realpath "${1:?Give the folder with IST_full.csv.gz.}")
out=${2:?Give a new folder for the federation.}
port=${3:-7071}
hub=127.0.0.1:$((port + 1))
hospitals=(british-isles italy western-europe)
mkdir -p "$(dirname "$out")"
mkdir -m 700 "$out"
cd "$out"

# The office invites and admits the members. Without a terminal, no command asks for a passphrase.
exec < /dev/null
fedactors office init --federation stroke --hub "127.0.0.1:$port"
fedactors office invite "${hospitals[@]}" --role hospital
fedactors office invite researcher-1 --role researcher
fedactors join hub.invite --dir hub
fedactors office admit hub/identity/request.json
fedactors members import members.json --identity hub/identity
trap 'kill $(jobs -p) 2> /dev/null; wait' EXIT
fedactors-node --config hub/node.conf 2> hub/log &
until fedactors hospitals list --node "$hub" &> /dev/null; do
  kill -0 $! 2> /dev/null || { cat hub/log >&2; exit 1; }
  sleep 1
done

# Each hospital selects its own patients from the trial. The pilot phase did not record fibrillation.
for name in "${hospitals[@]}"; do
  fedactors join "$name.invite" --dir "$name"
  cp "$data/IST_full.csv.gz" "$trial/dictionary.conf" "$name"
  cat >> "$name/node.conf" <<END
node.hospital.datasets.stroke {
  dictionary = dictionary.conf
  one-row-per-patient = true
  query = """SELECT * EXCLUDE (hospital) FROM ($(cat "$trial/patients.sql"))
    WHERE hospital = '$name' AND fibrillation IS NOT NULL"""
}
END
done
fedactors join researcher-1.invite --identity researcher-1
fedactors members pull requests.json --node "$hub"
fedactors office admit requests.json
fedactors members push members.json --node "$hub"
for name in "${hospitals[@]}"; do
  fedactors-node --config "$name/node.conf" 2> "$name/log" &
done

# The researcher proposes the study, and each data officer approves it. The nodes take a moment to connect.
retry() {
  for _ in {1..60}; do
    "$@" 2> /dev/null && return
    sleep 1
  done
  "$@"
}
retry fedactors study propose "$sample/study.conf" --identity researcher-1
for name in "${hospitals[@]}"; do
  retry fedactors study approve fibrillation --config "$name/node.conf"
done

echo "The nodes run until you press Ctrl+C. In another terminal: export FEDACTORS_IDENTITY=$PWD/researcher-1" >&2
wait

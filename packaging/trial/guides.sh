# The steps of the guides in docs/, on the machines of machines.sh. The caller sets $logs.
# The hub, berlin and madrid have the Debian package, and milan has the image. The office and the researcher have the archive.
# No machine runs systemd. So start_node runs the unit's command as the unit's user, but without its restrictions.
sample=$here/../../samples/notebook
hospitals=(berlin madrid milan)
declare -A process_of

version_in() { basename "$1"/fedactors_*_amd64.deb | cut -d_ -f2; }

# install.md: install_on MACHINE PACKAGES
install_on() {
  local machine=$1 packages=$2 version
  version=$(version_in "$packages")
  case $machine in
    office | researcher)
      on "$machine" sh -c 'rm -rf fedactors && mkdir fedactors'
      on "$machine" tar --extract --gzip --strip-components=1 -C fedactors < "$packages/fedactors-$version-linux-x64.tar.gz"
      ;;
    milan)
      podman load --quiet --input "$packages/fedactors-$version-linux-x64.oci.tar"
      image=fedactors:$version
      ;;
    paris) install_under_qemu "$packages/fedactors-$version-linux-arm64.tar.gz" ;;
    *)
      give "$machine" "$packages/fedactors_${version}_amd64.deb"
      on "$machine" dpkg --install "fedactors_${version}_amd64.deb"
      ;;
  esac
}

# The hospital paris gets what the Debian package would give it, but from the archive for ARM.
install_under_qemu() {
  local program
  on paris mkdir /opt/fedactors
  on paris tar --extract --gzip --strip-components=1 -C /opt/fedactors < "$1"
  on paris sh -s configure < "$here/../linux/postinst"
  on paris tee /lib/systemd/system/fedactors-node.service < "$here/../linux/fedactors-node.service" > /dev/null
  for program in fedactors fedactors-node; do
    on paris install /dev/stdin "/usr/bin/$program" <<END
#!/bin/sh
export DOTNET_EnableWriteXorExecute=0 DOTNET_GCHeapHardLimit=0x80000000
exec qemu-aarch64-static /opt/fedactors/bin/$program "\$@"
END
  done
}

# The options of each container. Those of the second line only put it on the made-up machine.
run_container() {
  podman run --read-only --tmpfs /tmp -v fedactors:/var/lib/fedactors -v "$(root_of milan)/srv/patients:/srv/patients:ro" \
    --network ns:/run/netns/milan --add-host hub.example.org:10.85.0.10 --cgroups disabled --ulimit host "$@"
}

# at_node MACHINE ARGUMENTS...: runs fedactors as the node's user, in /var/lib/fedactors.
at_node() {
  local machine=$1
  shift
  if [ "$machine" = milan ]; then
    run_container --rm -v "$(root_of milan)/srv/trial:/srv/trial" "$image" fedactors "$@"
  else
    on "$machine" sudo --preserve-env=FEDACTORS_PASSPHRASE -u fedactors env --chdir=/var/lib/fedactors fedactors "$@"
  fi
}

# A data officer's commands must reach the running node.
as_officer() {
  local machine=$1
  shift
  if [ "$machine" = milan ]; then
    podman exec --env FEDACTORS_PASSPHRASE="$passphrase" fedactors fedactors "$@" --config node.conf
  else
    at_node "$machine" "$@" --config node.conf
  fi
}

as_researcher() { on researcher FEDACTORS_IDENTITY=/srv/trial/.fedactors env --unset=FEDACTORS_PASSPHRASE "$@"; }

folder_of_node() {
  if [ "$1" = milan ]; then
    podman volume inspect fedactors --format '{{.Mountpoint}}'
  else
    echo "$(root_of "$1")/var/lib/fedactors"
  fi
}

start_node() {
  local machine=$1 command
  if [ "$machine" = milan ]; then
    run_container --detach --restart always --name fedactors "$image"
    podman logs --follow fedactors >> "$logs/milan.log" 2>&1 &
  else
    read -ra command < <(on "$machine" sed -n 's/^ExecStart=//p' /lib/systemd/system/fedactors-node.service)
    enter "$machine" setpriv --reuid=fedactors --regid=fedactors --init-groups --no-new-privs \
      env --ignore-environment --chdir=/ HOME=/var/lib/fedactors "${command[@]}" >> "$logs/$machine.log" 2>&1 &
    process_of[$machine]=$!
  fi
}

stop_node() {
  if [ "$1" = milan ]; then
    podman stop --time 30 fedactors
    podman rm fedactors
  else
    kill "${process_of[$1]}"
    wait "${process_of[$1]}"
  fi
}

wait_until_ready() {
  local port=7075
  if [ "$1" = hub ]; then
    port=7072
  fi
  wait_until "$1 is ready" on "$1" curl --fail "http://127.0.0.1:$port/readyz"
}

# setup.md, steps 1 to 6: found_federation PACKAGES
found_federation() {
  local machine
  say "Install $(version_in "$1")"
  for machine in office hub researcher "${hospitals[@]}"; do
    add_machine "$machine"
    install_on "$machine" "$1"
  done

  say "Found the federation"
  on office fedactors office init --federation stroke --hub hub.example.org:7071 | tee "$logs/office.log"
  fingerprint=$(grep --only-matching --extended-regexp --max-count=1 '[0-9a-f]{64}' "$logs/office.log")
  on office fedactors office invite "${hospitals[@]}" --role hospital
  on office fedactors office invite researcher-1 --role researcher --full-name "Ada Lovelace" --institution "A university"

  say "Start the hub"
  carry office hub.invite hub
  at_node hub join /srv/trial/hub.invite --dir /var/lib/fedactors
  carry hub /var/lib/fedactors/identity/request.json office
  on office fedactors office admit request.json
  carry office members.json hub
  at_node hub members import /srv/trial/members.json --identity /var/lib/fedactors/identity
  start_node hub
  wait_until_ready hub

  for machine in "${hospitals[@]}"; do
    start_hospital "$machine"
  done
  carry office researcher-1.invite researcher
  as_researcher fedactors join researcher-1.invite

  say "Admit the members"
  on hub fedactors members pull requests.json
  carry hub requests.json office
  on office fedactors office admit requests.json
  carry office members.json hub
  on hub fedactors members push members.json
  for machine in "${hospitals[@]}"; do
    wait_until_ready "$machine"
    as_officer "$machine" doctor
  done
  on hub fedactors hospitals list
}

# Each hospital gets its own share of the sample's made-up patients.
start_hospital() {
  local machine=$1 folder patients
  say "Start $machine"
  patients=$(root_of "$machine")/srv/patients
  mkdir -p "$patients"
  awk -F, -v own="$machine" -v names="${hospitals[*]}" '
    BEGIN { count = split(names, name, " ") }
    NR == 1 { print "id," $0 }
    NR > 1 && name[NR % count + 1] == own { print own NR "," $0 }' "$sample/made-up.csv" > "$patients/stroke.csv"
  carry office "$machine.invite" "$machine"
  at_node "$machine" join "/srv/trial/$machine.invite" --dir /var/lib/fedactors
  folder=$(folder_of_node "$machine")
  install --mode=644 "$sample/dictionary.conf" "$folder/stroke.dictionary.conf"
  cat >> "$folder/node.conf" <<'END'
node.hospital.datasets.stroke {
  query = "SELECT id AS patient, age, sex, sbp, arm, days, died FROM '/srv/patients/stroke.csv'"
  dictionary = stroke.dictionary.conf
}
node.hospital.management.port = 7075
END
  # approval.md, step 2
  sed --in-place --regexp-extended -e 's/(nominal-patients *= *)[0-9]+/\1300/' \
    -e 's/(maximum-access *= *)private/\1planned/' "$folder/policy.conf"
  at_node "$machine" data check --config /var/lib/fedactors/node.conf
  start_node "$machine"
}

# studies.md, step 2: write_job NAME SETTINGS
write_job() {
  write researcher "$1.conf" <<END
job {
  name = $1
  $2
  dataset = stroke
  dictionary = stroke.dictionary.conf
}
END
}

write_regression() { write_job "$1" 'analysis = regression, family = binomial, formula = "died ~ arm + age + sex"'; }

# studies.md, steps 3 and 4: propose_study JOB...
propose_study() {
  say "Propose a study"
  as_researcher fedactors datasets show stroke --write stroke.dictionary.conf
  write researcher study.conf <<END
study {
  name = heparin
  purpose = "Does heparin change mortality after a stroke?"
  ends = $(date --date='next year' +%F)
  people = [researcher-1]
  hospitals = [$(printf '%s\n' "${hospitals[@]}")]
  dataset = stroke
  columns = [age, sex, arm, days, died]
  privacy { epsilon = 1, delta = 1e-6 }
  jobs = [$(printf '%s.conf\n' "$@")]
}
END
  as_researcher fedactors study propose study.conf
}

# approval.md, steps 3 and 4: approve_study NAME [VERSION]
approve_study() {
  local machine
  say "Approve $1"
  for machine in "${hospitals[@]}"; do
    wait_until "$machine shows the study" as_officer "$machine" study show "$1"
    as_officer "$machine" study approve "$1" --study-version "${2:-1}" --officer "Grace Hopper"
  done
}

# studies.md, step 5. The verification fails unless each hospital has signed.
run_and_verify() {
  say "Run $1"
  as_researcher timeout 900 fedactors job run "$1.conf" --study heparin --out "$1"
  as_researcher fedactors result verify "$1" --fingerprint "$fingerprint" | tee "$logs/$1.verified"
}

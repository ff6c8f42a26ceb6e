#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# offsite.sh: follows docs/operations/offsite.md with the real age, rclone and systemd, and with MinIO
# on loopback. unit.sh runs it in a throwaway system, which is the workstation and each host at once.
set -euxo pipefail
exec >/trial/log 2>&1
trap 'journalctl --no-pager --unit raftbus-offsite --lines 30' ERR
set -o errtrace
# shellcheck source=tests/packages/checks.sh
source /trial/checks.sh
export HOME=/root S3_URL=http://127.0.0.1:9000 S3_KEY_ID=tester S3_SECRET=secret-of-the-tester
cd

ssh() { bash -c "$2"; }
scp() { cp "${@:1:$#-1}" "${!##*:}"; }
# follow FIRST LAST: runs these shell blocks of the page.
follow() {
    # shellcheck disable=SC1090 # The page has the code.
    source <(awk -v first="$1" -v last="$2" '/^ *```$/ { inside = 0 } inside { print substr($0, 4) }
        /^ *```sh$/ { inside = ++block >= first && block <= last }' /trial/offsite.md)
}
s3() { rclone --config rclone.conf "$@"; }
published() { s3 lsf --files-only s3:raftbus-backups; }
job_fails_and_publishes_nothing() {
    local before
    before=$(published)
    not systemctl start raftbus-offsite
    "$@" # It repairs the fault.
    [[ $(published) == "$before" ]]
    systemctl reset-failed
}
start_s3() {
    systemd-run --unit s3 --collect -E MINIO_ROOT_USER="$S3_KEY_ID" -E MINIO_ROOT_PASSWORD="$S3_SECRET" -E HOME=/root \
        -E MINIO_UPDATE=off -E MINIO_BROWSER=off /trial/minio server --address 127.0.0.1:9000 /mnt/s3
    eventually s3 lsd s3:
}
new_cluster() {
    systemctl stop raftbus
    rm -rf /var/lib/raftbus/* /etc/raftbus/{has-run.env,node.key} keys
    raftbus keys init keys --nodes 1
    install -o raftbus -m 600 keys/n1.key /etc/raftbus/node.key
    systemctl start raftbus
    eventually raftbus check ready
}

mkdir -p /etc/systemd/system
printf '%s\n' 'keys = /etc/raftbus/node.key' 'plain-client = ipc:///run/raftbus/socket' >>/etc/raftbus/raftbus.conf
export RAFTBUS_KEY=keys/admin.key
new_cluster
raftbus set greeting a-plain-secret
for n in {1..80}; do head -c 1000000 /dev/urandom | raftbus set "large/$n" --file -; done # The upload has two parts.
raftbus export before.jsonl

follow 1 2
start_s3
s3 mkdir --s3-no-check-bucket=false s3:raftbus-backups
follow 3 4
not grep -r a-plain-secret /mnt/s3

echo '==== the timer starts the job'
raftbus set greeting newer
count=$(published | wc -l)
mkdir /etc/systemd/system/raftbus-offsite.timer.d
printf '%s\n' '[Timer]' OnActiveSec=2s AccuracySec=1ms >/etc/systemd/system/raftbus-offsite.timer.d/soon.conf
systemctl daemon-reload
systemctl restart raftbus-offsite.timer
has_published_more() { (($(published | wc -l) > count)); }
eventually has_published_more
systemctl stop raftbus-offsite.timer
eventually not systemctl is-active raftbus-offsite
raftbus export before.jsonl --force

echo '==== a failure of each program fails the job'
systemctl stop raftbus
job_fails_and_publishes_nothing systemctl start raftbus
echo 'no key' >/etc/raftbus/backup.recipient
job_fails_and_publishes_nothing cp backup.recipient /etc/raftbus
sed -i 's/^secret_access_key.*/&-wrong/' /etc/raftbus/rclone.conf
job_fails_and_publishes_nothing cp rclone.conf /etc/raftbus

echo '==== a backup that is cut short restores nothing'
follow 5 5
new_cluster
cut_before_encryption() { s3 cat "$BACKUP" | age -d -i backup.agekey | head -c 50000000; }
cut_in_the_bucket() { s3 cat --head 50000000 "$BACKUP" | age -d -i backup.agekey; }
not raftbus restore - < <(cut_before_encryption)
not raftbus restore - < <(cut_in_the_bucket)
[[ $(raftbus count) == 0 ]]

echo '==== the newest backup is restored, and no plain copy stays'
mkdir /root/tmp
TMPDIR=/root/tmp follow 6 6
[[ -z $(ls -A /root/tmp) && $(raftbus get greeting) == newer && $(raftbus count large/) == 80 ]]
raftbus export after.jsonl
values() { grep -o '"value[^,}]*' "$1" | sha256sum; }
[[ $(values before.jsonl) == "$(values after.jsonl)" ]]
touch /trial/passed

#!/bin/sh
# Follow docs/install.md on a fresh Debian in a container, and check the site that results.
# Pebble issues the certificate and the emulator is the provider. It tries the last commit.
# A user's API key, secret links and subscription must survive each installation and restore.
# It also follows the procedures for servers in docs/backup.md.
# SUITE=trixie takes Debian 13 instead of 12. FROM=COMMIT installs that older release first, updates
# it, rolls back, and returns to it by a backup in the end. A breaking upgrade is first made to fail,
# and is then made with one check half done and another queued.
#
# Run it with `make trial`; CI does not. It needs root, Debian's debootstrap and systemd-container,
# micromamba, which it copies into the container in place of the guide's download, and 2 GB. It uses
# conda-forge, and Debian's and Python's packages (MIRROR and PIP_INDEX_URL choose other servers).
# The container shares this machine's network, where the ports below must be free and others can
# reach nginx. The container and its files are removed at the end.
set -eu
cd "$(dirname "$0")/../.."

ports='80 443 5432 6379 6380 8000 8001 12525 14000 15000'
site=ppc.agency.example email=operator@agency.example user=ann@agency.example password=long-enough-for-a-trial
suite=${SUITE:-bookworm} source=/opt/ppcfetch/source
acme=https://localhost:14000/dir

fail() { echo "FAILED: $*" >&2 && exit 1; }
step() { printf '\n#### %s\n' "$*"; }
inside() { nsenter --target "$init" --all env -i HOME=/root LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin "$@"; }
visit() { inside curl -fsS -m 30 --cacert /root/issuer.pem -b /root/cookies -c /root/cookies "$@"; }
certificate() { inside openssl s_client -connect $site:443 </dev/null 2>/dev/null | openssl x509 -noout -serial; }
has_new_certificate() { now=$(certificate) && [ "$now" != "$before" ]; }
has_booted() { init=$(pgrep -P "$container" -x systemd) && inside systemctl is-active multi-user.target; }
wait_for() {
    for _ in $(seq 60); do "$@" >/dev/null 2>&1 && return || sleep 1; done
    tail "$work"/*.log >&2
    fail "waited a minute for: $*"
}

# An empty model makes the installer skip both OCR engines.
as_operator() {
    inside TESSDATA_PREFIX=/root/ocr \
        ${PIP_INDEX_URL:+"PIP_INDEX_URL=$PIP_INDEX_URL"} \
        PPCFETCH_SOURCE=serpapi PPCFETCH_SOURCE_URL="$archive" PPCFETCH_SOURCE_KEY=any-key \
        PPCFETCH_USER_EMAIL=$email PPCFETCH_USER_PASSWORD=$password "$@" </dev/null
}
run_installer() { as_operator $source/deploy/install --site $site --acme-server $acme "$@"; }

# Post fields to the second path with the token of the page at the first, and print the resulting page.
submit() {
    page=https://$site$1 action=https://$site$2 && shift 2
    token=$(visit "$page" | sed -n 's/.*name="csrf_token" value="\([^"]*\)".*/\1/p' | head -n 1)
    [ -n "$token" ] || fail "there is no form at $page with Pebble's certificate"
    visit --location -e "$page" -d "csrf_token=$token" "$@" "$action"
}
sign_in() {
    inside rm -f /root/cookies
    submit /login /login -d "email=$1" -d password=$password >/dev/null
}
newest_backup() { inside sh -c 'ls -t /var/backups/ppcfetch-? | head -n 1'; }
run_nightly_backup() {
    inside systemctl is-active --quiet ppcfetch-backup.timer || fail "the timer of backups is off"
    inside systemctl start ppcfetch-backup || fail "the nightly backup failed"
}

open_site() {
    wait_for has_status 503 "$report_link"
    has_status 503 https://$site/login || fail "the restored site lets people sign in"
    ! inside ppcfetch db dismiss-restore || fail "the site opens without a choice"
    inside ppcfetch db dismiss-restore "$1" || fail "the site does not open"
    wait_for opens_reports
}

check_site() {
    sign_in $email
    [ "$(visit -o /dev/null -w '%{http_code}' https://$site/ops)" = 200 ] || fail "the operator cannot sign in"
    for unit in ppcfetch-web ppcfetch-worker@interactive ppcfetch-worker@bulk; do
        inside systemctl is-active --quiet $unit || fail "$unit is not active"
    done
    inside "${1:-ppcfetch}" restore --check "$(newest_backup)" || fail "there is no sound backup"
}

visit_signed_out() { inside curl -sS -m 30 --cacert /root/issuer.pem "$@"; }
status_of() { visit_signed_out -o /dev/null -w '%{http_code}' "$@"; }
has_status() { [ "$(status_of "$2")" = "$1" ]; }
# Each process of the site learns within seconds that the site is open.
opens_reports() { for _ in $(seq 20); do [ "$(status_of "$report_link")" = 200 ] || return; done; }
api() { path=$1 && shift && visit_signed_out --fail -H "Authorization: Bearer $key" "$@" "https://$site/api/v1$path"; }
first_match() { grep -Eo "$1" | head -n 1 | grep . || fail "the page has nothing like $1"; }
list_has_offers() { visit https://$site/lists/1 | grep /lists/1/offers/address; }
add_user_data() {
    inside sh -c "echo $password | ppcfetch user add $user"
    inside timeout 200 ppcfetch fetch --wait ads-20.example || fail "nothing is checked"
    sign_in $user
    key=$(submit /account /account/keys -d name=script -d may_request=on | first_match 'ppcfetch_[A-Za-z0-9_-]{40,}')
    submit /lists/new /lists -d name=Alder -d domains=ads-20.example -d rivals=sofa-foundry.example -d watch=on >/dev/null
    wait_for list_has_offers
    report_link=$(submit /lists/1 /lists/1/report/links -d client=ads-20.example -d comment=Well+done \
        -d "from=$(date -d '-9 days' +%F)" -d "to=$(date -d '-2 days' +%F)" |
        first_match "https://$site/reports/[0-9a-f]{32}")
    csv_link=$(submit /lists/1 /lists/1/offers/address | first_match "https://$site/reports/[0-9a-f]{32}/offers.csv")
    feed_link=https://$site$(visit https://$site/ | first_match '/watch/[0-9a-f-]{36}\.atom')
    submit /messages /messages -d channel=mail -d time=daily >/dev/null
}
check_user_data() {
    api /lists | grep -q Alder || fail "the API key does not show the list"
    visit_signed_out "$report_link" | grep -q 'Well done' || fail "the report's link does not work"
    for link in "$csv_link" "$feed_link"; do [ "$(status_of "$link")" = 200 ] || fail "$link does not work"; done
    sign_in $user
    visit https://$site/messages | grep -q /messages/1/delete || fail "the subscription is missing"
}

sql() { inside runuser -u postgres -- psql -XAtq "$@" 2>/dev/null; }
first_account() { sql ppcfetch -c 'SELECT min(created_at) FROM users'; }
stop_services() { inside systemctl stop ppcfetch-web.socket ppcfetch-web 'ppcfetch-worker@*' ppcfetch-transcribe; }
start_services() { inside sh -c "$(manual 'systemctl start' '```' | head -n 1)"; }
# Print the lines of docs/backup.md from one that begins with the first pattern to one with the second.
manual() { sed -n "/^$1/,/$2/p" docs/backup.md; }
drop_database() {
    stop_services
    sql -c 'DROP DATABASE ppcfetch WITH (FORCE)'
}
refuses_backup() {
    ! run_installer --restore "$1" >"$work/restore.log" 2>&1 || fail "$1 counts as restored"
    grep "$2" "$work/restore.log" || fail "$(tail "$work/restore.log")"
}

schema() { sql ppcfetch -c 'SELECT version_num FROM alembic_version'; }
ads() { sql ppcfetch -c "SELECT count(*) FROM ads WHERE domain = '$1'"; }
has_ads() { [ "$(ads "$1")" -gt 0 ]; }
state_of_check() { sql ppcfetch -c "SELECT state FROM fetches WHERE domain = '$1'"; }
has_checked() { [ "$(state_of_check "$1") $(ads "$1")" = "done $2" ]; }
# The archive is slow meanwhile, so that the workers stop long before the last page.
leave_checks_unfinished() {
    curl -fsS -o /dev/null -X PUT -d '{"latency_ms": 5000}' "$archive/_emulator/behaviour"
    api /domains/ads-1500.example/checks -X POST -o /dev/null
    wait_for has_ads ads-1500.example
    inside systemctl stop 'ppcfetch-worker@*'
    curl -fsS -o /dev/null -X DELETE "$archive/_emulator/behaviour"
    api /domains/ads-40.example/checks -X POST -o /dev/null
    [ "$(state_of_check ads-1500.example) $(state_of_check ads-40.example)" = 'active active' ] ||
        fail "the two checks are not waiting"
}
wait_for_unfinished_checks() {
    wait_for has_checked ads-1500.example 1500
    wait_for has_checked ads-40.example 40
}
# Expect the installer to fail with the given words, and then return as it advises.
upgrade_fails() {
    ! run_installer >"$work/upgrade.log" 2>&1 || fail "the upgrade went ahead"
    cat "$work/upgrade.log"
    grep -q "$1" "$work/upgrade.log" || fail "the installer does not say: $1"
    [ "$(schema)" = "$old_schema" ] || fail "the schema has changed"
    ! inside systemctl is-active ppcfetch-web.socket ppcfetch-web 'ppcfetch-worker@*' ppcfetch-transcribe ||
        fail "a service still runs"
    as_operator sh -ec "$(sed -n '/^The services are stopped/,$ s/^    //p' "$work/upgrade.log" |
        sed "s/OLDER-COMMIT/$older/")"
}

current_release() { readlink "$root/opt/ppcfetch/current"; }
python_of_site() { inside readlink "/proc/$(inside systemctl show --value -p MainPID ppcfetch-web)/exe"; }
site_runs_on() { [ "$(python_of_site)" = "$1" ]; }
installed_files() { inside sh -c 'ls -lR /opt/ppcfetch/current /etc/ppcfetch; ls /opt/ppcfetch; dpkg -l' 2>&1; }
get_python() { install "$(command -v micromamba)" "$root/usr/local/bin"; }
refuse_and_get_python() {
    step "Refusing a system without a recent Python"
    files_before=$(installed_files)
    run_installer 2>&1 | grep 'ppcfetch needs Python' || fail "the system was accepted"
    [ "$(installed_files)" = "$files_before" ] || fail "something was changed first"
    get_python
}
sends_mail() { inside ppcfetch mail test $email; }

# Lines that systemd and a shell would each read in their own way.
edit_settings() {
    sed -i 's/^PPCFETCH_READERS=/export &/' "$root/etc/ppcfetch/settings"
    cat >>"$root/etc/ppcfetch/settings" <<'END'
PPCFETCH_MAIL_URL=smtp://mail.agency.example:12525
PPCFETCH_MAIL_FROM=Alder Agency <ads@agency.example>
PPCFETCH_ALARM_MAIL=ann@agency.example, ben@agency.example
PPCFETCH_WORKER_NAME=Ann's "first" $server
END
    (umask 077 && printf '\357\273\277PPCFETCH_WORKER_NAME="of workers"\r\n' >"$root/etc/ppcfetch/workers")
}
variables_of() {
    inside cat "/proc/$(inside systemctl show --value -p MainPID "$1")/environ" | tr '\0' '\n'
}
has_variable() { variables_of "$1" | grep -qxF "PPCFETCH_$2"; }
check_settings() {
    # This command waits for its input, so that its variables can be read like a service's.
    inside systemd-run --quiet --collect --unit command sh -c 'exec ppcfetch restore --check /root/pipe'
    for unit in command ppcfetch-web ppcfetch-worker@bulk; do
        wait_for has_variable $unit READERS=signed-in
        wait_for has_variable $unit 'MAIL_FROM=Alder Agency <ads@agency.example>'
        wait_for has_variable $unit 'ALARM_MAIL=ann@agency.example, ben@agency.example'
    done
    for unit in command ppcfetch-web; do
        wait_for has_variable $unit "WORKER_NAME=Ann's \"first\" \$server"
    done
    wait_for has_variable ppcfetch-worker@bulk 'WORKER_NAME=of workers'
    inside systemctl stop command
    inside rm -f /root/cookies
    [ "$(visit -m 120 -o /dev/null -w '%{http_code}' https://$site/domains/shop.example)" = 303 ] ||
        fail "a stranger is not asked to sign in"
    [ -z "$(inside find /etc/ppcfetch /run/ppcfetch-settings -type d -perm /077)" ] ||
        fail "others than root can read the settings"
}

clean_up() {
    [ $? -eq 0 ] || [ -z "${init:-}" ] || inside journalctl --no-pager -n 40 >&2 || true
    for pid in $container $emulator $mail; do kill "$pid" 2>/dev/null || true; done
    wait
    rm -rf --one-file-system "$work"
}

[ "$(id -u)" -eq 0 ] || fail "this needs root"
for program in debootstrap systemd-nspawn; do
    command -v $program >/dev/null || fail "this needs: apt-get install debootstrap systemd-container"
done
command -v micromamba >/dev/null || fail "this needs micromamba: see docs/install.md"
for port in $ports; do [ -z "$(ss -Hltn "sport = :$port")" ] || fail "port $port is in use"; done
work=$(mktemp -d) container='' emulator='' mail=''
root=$work/root
trap clean_up EXIT
trap 'exit 1' HUP INT TERM

step "Making a fresh Debian $suite"
debootstrap --variant=minbase --include=systemd-sysv,dbus,iproute2,ca-certificates,curl,git,pebble \
    "$suite" "$root" ${MIRROR:+"$MIRROR"} >"$work/debootstrap.log" 2>&1 || fail "$(tail "$work/debootstrap.log")"
git clone --quiet "file://$PWD" "$root$source"
install -D /dev/null "$root/root/ocr/Latin.traineddata"
echo "127.0.0.1 localhost trial $site mail.agency.example" >"$root/etc/hosts"
# Reach packages as this machine does, and trust Pebble's own address.
apt-config dump | grep -Ei '^Acquire::https?::Proxy' >"$root/etc/apt/apt.conf.d/proxy" || true
cp -rL /usr/local/share/ca-certificates "$root/usr/local/share"
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost \
    -keyout "$root/root/pebble.key" -out "$root/usr/local/share/ca-certificates/pebble.crt" 2>/dev/null
# The mail server's certificate comes from an authority that a company has made for itself.
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=Agency \
    -keyout "$work/agency.key" -out "$work/agency.crt" 2>/dev/null
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=mail -addext subjectAltName=DNS:mail.agency.example \
    -CA "$work/agency.crt" -CAkey "$work/agency.key" -keyout "$work/mail.key" -out "$work/mail.crt" 2>/dev/null
cat >"$root/root/pebble.json" <<END
{"pebble": {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "httpPort": 80,
  "certificate": "/usr/local/share/ca-certificates/pebble.crt", "privateKey": "/root/pebble.key"}}
END

step "Starting the container, Pebble and the emulator"
systemd-nspawn --quiet --boot --directory "$root" --machine trial --register=no --keep-unit \
    --resolv-conf=copy-host --link-journal=no --console=pipe </dev/null >"$work/container.log" 2>&1 &
container=$!
.venv/bin/ppcfetch archive serve --host 127.0.0.1 --port 0 >"$work/emulator.log" 2>&1 &
emulator=$!
.venv/bin/python -m aiosmtpd -n -l 127.0.0.1:12525 --tlscert "$work/mail.crt" --tlskey "$work/mail.key" \
    >"$work/mail.log" 2>&1 &
mail=$!
wait_for has_booted
inside update-ca-certificates >/dev/null
inside systemd-run --quiet -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 pebble -config /root/pebble.json
wait_for inside curl -fsS -o /root/issuer.pem https://localhost:15000/roots/0
wait_for grep http://127.0.0.1 "$work/emulator.log"
archive=$(grep -om1 'http://127.0.0.1:[0-9]*' "$work/emulator.log")

if [ -n "${FROM:-}" ]; then
    step "Installing $FROM"
    older=$(git rev-parse "$FROM")
    inside git -C $source checkout --quiet "$older"
    git cat-file -e "$older:deploy/python.sh" 2>/dev/null && get_python
    run_installer || fail "the older installer failed"
    inside git -C $source checkout --quiet -
    old_schema=$(schema) old_release=$(current_release) old_python=$(python_of_site)
    [ -e "$root/usr/local/bin/micromamba" ] || refuse_and_get_python
else
    refuse_and_get_python

    step "Refusing a system without a recent PostgreSQL"
    printf 'Package: postgresql\nPin: version *\nPin-Priority: -1\n' >"$root/etc/apt/preferences"
    run_installer 2>&1 | grep 'postgresql must be 15' || fail "the system was accepted"
    [ ! -e "$root/usr/bin/python3" ] || fail "packages were installed first"
    rm "$root/etc/apt/preferences"

    step "Installing while another program uses apt"
    inside systemd-run --quiet apt-get update -o 'APT::Update::Pre-Invoke::=touch /root/locked; sleep 15'
    wait_for test -e "$root/root/locked"
    run_installer || fail "the installer failed"
fi
check_site

step "Using the site, and making the nightly backup"
add_user_data
check_user_data
run_nightly_backup
inside cp "$(newest_backup)" /root/backup

is_breaking=''
if [ -n "${FROM:-}" ] && git diff "$FROM" HEAD -- migrations/versions | grep -q "^+.*'oldest release'"; then
    is_breaking=yes
    step "Failing to save the backup for a breaking upgrade"
    inside mount -t tmpfs -o size=4k full /var/backups
    upgrade_fails 'The backup failed'
    inside umount /var/backups
    check_site

    step "Failing to upgrade the schema"
    sql ppcfetch -c "ALTER TABLE alembic_version ADD CONSTRAINT stays CHECK (version_num = '$old_schema')"
    upgrade_fails 'The upgrade failed'
    sql ppcfetch -c 'ALTER TABLE alembic_version DROP CONSTRAINT stays'
    check_site
    inside timeout 200 ppcfetch fetch --wait ads-7.example || fail "the old release checks nothing"

    step "Failing again, after an installation without --site"
    as_operator $source/deploy/install | grep 'breaking upgrade' || fail "the installer gives no warning"
    sql ppcfetch -c "ALTER TABLE alembic_version ADD CONSTRAINT stays CHECK (version_num = '$old_schema')"
    upgrade_fails 'checkout OLDER-COMMIT'
    sql ppcfetch -c 'ALTER TABLE alembic_version DROP CONSTRAINT stays'
    inside git -C $source checkout --quiet -
    check_site

    step "Leaving one check half done and another queued"
    leave_checks_unfinished
fi

step "Installing again, after its owner's edits and a change of Python"
edit_settings
mkfifo "$root/root/pipe"
nginx_site=$root/etc/nginx/sites-enabled/zz-ppcfetch
sed -i '/proxy_http_version/d; s/visitors 50;/visitors 77;/' "$nginx_site"
[ -n "${FROM:-}" ] || inside sh -c 'cd /opt/ppcfetch/current/lib && mv python3.* python3.0'
cp "$root/etc/ppcfetch/settings" "$work/settings"
run_installer >"$work/second.log" || fail "the second run failed"
cat "$work/second.log"
cmp "$root/etc/ppcfetch/settings" "$work/settings" || fail "the second run changed the settings"
[ "$(grep -c 'proxy_http_version 1.1\|visitors 77' "$nginx_site")" = 2 ] || fail "$(cat "$nginx_site")"
! inside nginx -t 2>&1 | grep warn || fail "nginx warns"
check_settings
[ -z "$is_breaking" ] || wait_for_unfinished_checks
check_user_data
run_nightly_backup
check_site
inside ppcfetch doctor >"$work/doctor.log" || true
[ "$(grep -Ec '^ok +(settings|certificate):' "$work/doctor.log")" = 2 ] || fail "$(cat "$work/doctor.log")"

step "Sending mail only once the system trusts the mail server's authority"
new_release=$(current_release) new_python=$(python_of_site)
case $new_python in "/opt/ppcfetch/$new_release/python/"*) ;; *) fail "the site runs on $new_python" ;; esac
sends_mail 2>&1 | grep certificate || fail "an unknown authority is trusted"
cp "$work/agency.crt" "$root/usr/local/share/ca-certificates"
inside update-ca-certificates >/dev/null
sends_mail || fail "mail does not trust the system's authorities"

step "Patching Python as the manual says"
inside sh -ec "$(sed -n '/^micromamba update/,/^systemctl/p' docs/upgrade.md)" >"$work/patch.log" 2>&1 ||
    fail "$(tail "$work/patch.log")"
wait_for site_runs_on "$new_python"
check_site
sends_mail || fail "mail no longer trusts the system's authorities"

if [ -n "${FROM:-}" ] && [ -z "$is_breaking" ]; then
    step "Rolling back as the manual says, and upgrading again"
    inside sh -ec "$(sed -n "/^ln -sfn OLDER-RELEASE/,/^systemctl/ { s/OLDER-RELEASE/$old_release/; p }" docs/upgrade.md)"
    wait_for site_runs_on "$old_python"
    echo "The site ran on $new_python, and now runs on $old_python."
    # The database keeps its newer schema, so only the new release can verify the backup.
    run_nightly_backup
    check_site "/opt/ppcfetch/$new_release/bin/ppcfetch"
    check_settings
    check_user_data
    sends_mail || fail "the old release sends no mail"
    inside timeout 200 ppcfetch fetch --wait ads-6.example || fail "the old release checks nothing"
    run_installer || fail "the second upgrade failed"
    wait_for site_runs_on "$new_python"
    run_nightly_backup
    check_site
fi

step "Starting Redis after a power cut"
inside systemctl restart redis-server@ppcfetch
inside systemctl stop redis-server@ppcfetch
[ ! -e "$root/var/lib/redis/ppcfetch/damaged" ] || fail "sound data was set aside"
truncate -s +600 "$root"/var/lib/redis/ppcfetch/appendonlydir/*.incr.aof
inside systemctl start redis-server@ppcfetch || fail "Redis does not start"
inside timeout 200 ppcfetch fetch --wait ads-30.example || fail "nothing is checked"

step "Listing and unlisting that domain"
visit https://$site/domains >"$work/index.html"
grep -q /domains/ads-30.example "$work/index.html" || fail "the index lacks the domain"
inside ppcfetch unlist ads-30.example
visit https://$site/domains >"$work/index.html"
! grep -q /domains/ads-30.example "$work/index.html" || fail "the index still has the domain"

step "Looking for a secret link in the logs of nginx"
for scheme in http https; do
    visit --no-fail -o /dev/null -w "$scheme: %{http_code}\n" $scheme://$site/password/some-secret-word
done
inside test -d /var/log/nginx || fail "nginx has no logs"
! inside grep -r some-secret-word /var/log/nginx || fail "nginx has logged the link"

step "Renewing the certificate"
before=$(certificate)
inside certbot renew --quiet --force-renewal --no-random-sleep-on-renew || fail "the renewal failed"
wait_for has_new_certificate
check_site

step "Refusing a damaged backup, also after a run without it"
inside sh -c 'head -c 2000 /root/backup >/root/damaged'
before=$(first_account)
drop_database
refuses_backup /root/damaged 'incomplete or damaged'
run_installer || fail "the run after a failed restore failed"
refuses_backup /root/damaged 'already has data'

step "Beginning with a backup, twice"
drop_database
for _ in 1 2; do run_installer --restore /root/backup || fail "the restore failed"; done
[ "$(first_account)" = "$before" ] || fail "the backup's account is missing"
open_site --keep
check_site

step "Restoring over the data as the manual says: a damaged backup, then a sound one twice"
restore_by_manual() {
    inside sh -c "$(sed -n "/^backup=/,/^systemctl start/ { s,/var/backups/ppcfetch-1,$1,; p }" docs/backup.md)"
}
! restore_by_manual /root/damaged || fail "a damaged backup counts as restored"
check_site
for _ in 1 2; do restore_by_manual /root/backup || fail "the restore failed"; done
open_site --keep
check_site
check_user_data
visit https://$site/account | grep -q 'restored from older data' || fail "the user is not told of the restore"
run_nightly_backup

step "Listing the lost changes, and undoing the restore"
kept=$(sql -c "SELECT min(datname) FROM pg_database WHERE datname ~ '^ppcfetch_before'")
sql "$kept" -c "$(manual 'SELECT at, who' 'ORDER BY' | sed "s/at > '[^']*'/at > '2020-01-01'/")" |
    grep 'dismiss restore notice' || fail "the query lists nothing"
stop_services
inside before="$kept" sh -ec "$(manual 'su postgres.*_undone' 'go-live')"
start_services
open_site --keep
check_user_data

step "Returning to a pg_dump"
inside su postgres -c 'pg_dump --create ppcfetch >/tmp/dump'
run_nightly_backup
of_lost_days=$(inside sh -c "cksum <$(newest_backup)")
inside ppcfetch user disable $user
drop_database
sql -f /tmp/dump >/dev/null
inside sh -c 'ppcfetch db upgrade && ppcfetch db go-live --restored'
start_services
open_site --revoke
! api /lists || fail "the revoked key works"
for link in "$csv_link" "$feed_link"; do has_status 404 "$link" || fail "$link still works"; done
run_nightly_backup
inside sh -c 'for file in /var/backups/*.kept-*; do cksum <$file; done' | grep -qx "$of_lost_days" ||
    fail "the backup of the lost days is gone"

step "Rehearsing a restore, and turning the drill into the real site"
address() { sed -n "s/^PPCFETCH_$1_URL=\(.*\)\/.*/\1/p" "$root/etc/ppcfetch/settings"; }
drill=$(manual 'su postgres.*createdb.*_drill' 'web --port' | sed -e 's,/var/backups/ppcfetch-1,/root/backup,' \
    -e "s,postgresql://[^/]*,$(address DATABASE),; s,redis://[^/]*,$(address REDIS),")
inside systemd-run --quiet --collect --unit drill sh -ec "$(echo "$drill" | sed 's/\$/$$/g')"
shows_drill() { inside curl -fsS http://localhost:8001/login | grep 'is a copy'; }
wait_for shows_drill
check_site
inside systemctl stop drill
stop_services
inside sh -ec "$(manual '   su postgres.*ppcfetch_drill RENAME' '```' | head -n 1)"
inside ppcfetch db go-live
start_services
open_site --keep
check_user_data
inside timeout 200 ppcfetch fetch --wait ads-9.example || fail "nothing is checked"

if [ -n "${FROM:-}" ]; then
    step "Returning to $FROM as the manual says"
    way_back=/root/backup
    [ -z "$is_breaking" ] || way_back=$(grep -om1 '/var/backups/ppcfetch-before-upgrade-[0-9-]*' "$work/second.log")
    as_operator sh -ec "$(sed -n "/^git -C .*OLDER-COMMIT/,/deploy.install/ { s/OLDER-COMMIT/$older/; p }" docs/upgrade.md)"
    restore_by_manual "$way_back" || fail "the restore failed"
    [ "$(schema)" = "$old_schema" ] || fail "the schema is not the old one"
    # Only releases from 0.17.0 close a restored site, and those up to 0.17.1 lack --keep.
    [ "$(status_of "$report_link")" != 503 ] || inside ppcfetch db dismiss-restore ||
        inside ppcfetch db dismiss-restore --keep
    wait_for opens_reports
    if [ -n "$is_breaking" ]; then
        [ "$(ads ads-7.example)" = 7 ] || fail "the backup does not hold the ads from just before the upgrade"
        [ "$(find "$root/var/backups" -name 'ppcfetch-before-upgrade-*' | wc -l)" = 3 ] ||
            fail "an attempt has not kept a backup of its own"
        wait_for_unfinished_checks
    fi
    inside timeout 200 ppcfetch fetch --wait ads-5.example || fail "the old release checks nothing"
    check_settings
    check_user_data
    run_nightly_backup
    check_site
fi

step "The trial has passed"

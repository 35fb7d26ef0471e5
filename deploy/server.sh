# The steps of `deploy/install --site`, which sets $source, $site, $backup and $acme_server, and
# has the functions for settings, apt and the new release's commands.
# Each step first looks at what is there, so a second run continues where the first has stopped.
# shellcheck shell=sh disable=SC2154

SETTINGS=/etc/ppcfetch/settings
# Its existence says that the database, the Redis and the nginx site named ppcfetch are ours.
SITE_NAME=/etc/ppcfetch/site-name
RESTORED=/etc/ppcfetch/restored-backup
# nginx answers unknown names with its first site, which should stay what it is.
NGINX_SITE=/etc/nginx/sites-enabled/zz-ppcfetch
CHALLENGES=/var/www/ppcfetch
REDIS_CONFIG=/etc/redis/redis-ppcfetch.conf
REDIS_PORT=6380
SITE="ppcfetch-web.socket ppcfetch-web"
WORKERS="ppcfetch-worker@interactive ppcfetch-worker@bulk"

step() { printf '\n== %s\n' "$*"; }
is_installed() { [ "$(dpkg-query -Wf '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]; }
secret() { od -An -N24 -tx1 /dev/urandom | tr -d ' \n'; }
# Statements come from standard input, because other users can see arguments.
sql() { runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1 "$@"; }
has_database() { [ -n "$(echo "SELECT 1 FROM pg_database WHERE datname = 'ppcfetch'" | sql)" ]; }
has_role() { [ -n "$(echo "SELECT 1 FROM pg_roles WHERE rolname = '$1'" | sql)" ]; }
has_tables() { has_database && [ -n "$(echo "SELECT to_regclass('users')" | sql ppcfetch)" ]; }
has_https() { grep -qs ssl_certificate "$NGINX_SITE"; }
checksum() { sha256sum <"$1"; }
is_restored() { [ "$(checksum "$backup")" = "$(cat "$RESTORED" 2>/dev/null)" ]; }

# Print the name of the program that listens on a port, if one does.
listener() {
    ss -Hltnp "sport = :$1" | sed 's/.*users:(("\([^"]*\)".*/\1/; s/^LISTEN.*/another program/; q'
}

# Print a line for each thing that is in the way. Nothing is changed.
obstacles() {
    getent hosts "$site" >/dev/null ||
        echo "$site has no address: add a DNS record that points to this machine."
    case $site in ads.*)
        echo "Ad blockers block the scripts of a name that begins with ads: choose another."
    esac
    for port in 80 443; do
        program=$(listener $port)
        [ "${program:-nginx}" = nginx ] || echo "Port $port is used by $program; nginx needs it."
    done
    program=$(listener 8000)
    [ -z "$program" ] || systemctl is-active --quiet ppcfetch-web.socket ||
        echo "Port 8000 is used by $program; the site needs it. Is 'make run' still running?"
    program=$(listener $REDIS_PORT)
    [ -z "$program" ] || systemctl is-active --quiet redis-server@ppcfetch ||
        echo "Port $REDIS_PORT is used by $program; ppcfetch's own Redis needs it."
    ! is_installed nginx || obstacles_in_nginx
    has_postgres=
    if command -v pg_lsclusters >/dev/null && [ -n "$(pg_lsclusters --no-header)" ]; then
        has_postgres=yes
        version=$(echo "SHOW server_version_num" | sql 2>/dev/null) || has_postgres=
        [ "${version:-0}" -ge 150000 ] ||
            echo "PostgreSQL is stopped, older than 15, or closed to the user postgres."
    fi
    [ -e "$SITE_NAME" ] || obstacles_of_earlier_installation
    if [ -n "$backup" ] && [ -n "$has_postgres" ] && has_tables && ! is_restored; then
        echo "The database already has data. docs/backup.md says how to restore over it."
    fi
}

obstacles_in_nginx() {
    nginx -t -q 2>/dev/null || echo "The configuration of nginx has an error: see 'nginx -t'."
    nginx -T 2>/dev/null | awk -v name="$site" -v ours="$NGINX_SITE" '
        /^# configuration file / { file = substr($4, 1, length($4) - 1) }
        { sub(/#.*/, ""); gsub(/[;{}"]/, " "); words = " " tolower($0) " "; gsub(/\t/, " ", words) }
        file != ours && index(words, " server_name ") && index(words, " " name " ") {
            print "nginx already serves " name " in " file "."
        }' | uniq
    if has_https && before=$(cat "$SITE_NAME" 2>/dev/null) && [ "$before" != "$site" ]; then
        echo "ppcfetch already runs here as $before. To rename it, delete $NGINX_SITE."
    fi
}

obstacles_of_earlier_installation() {
    # `setting` cannot be used here, because the release may have no Python yet.
    last_url=$(grep -s '^[^#]*PPCFETCH_DATABASE_URL' "$SETTINGS" | tail -n 1)
    if [ -e "$SETTINGS" ] && ! echo "$last_url" | grep -q :PASSWORD@; then
        echo "$SETTINGS was filled in by hand: update that installation without --site."
    fi
    for file in "$REDIS_CONFIG" "$NGINX_SITE"; do
        [ ! -e "$file" ] || echo "$file exists, and this program did not write it."
    done
    if [ -n "$has_postgres" ] && { has_database || has_role ppcfetch; }; then
        echo "PostgreSQL already has a database or a login named ppcfetch."
    fi
}

# Print a line if the version that apt would install, or keep, is older than the given one.
require_version() {
    version=$(LC_ALL=C apt-cache policy "$1" | sed -n 's/^ *Candidate: \([0-9]*:\)\?\([0-9]\)/\2/p')
    dpkg --compare-versions "${version:-0}" ge "$2" ||
        echo "$1 must be $2 or newer, and this system offers ${version:-none}: use Debian 12 or 13."
}

obstacles_in_packages() {
    missing=$(missing_packages)
    [ -z "$missing" ] || apt_get update >&2 || echo "'apt-get update' fails."
    case $missing in *postgresql*) require_version postgresql 15 ;; esac
    require_version redis-server 6.2
}

check_machine() {
    [ -z "${DESTDIR:-}" ] || fail "--site sets up this machine, so it cannot be used with DESTDIR."
    command -v apt-get >/dev/null || fail "--site needs Debian 12 or 13."
    [ -d /run/systemd/system ] || fail "--site needs systemd, which is not running."
    command -v ss >/dev/null || fail "--site needs the program ss: apt-get install iproute2"
    exec 9>/run/ppcfetch-install.lock
    flock --nonblock 9 || fail "Another deploy/install is running."
    found=$(obstacles)
    [ -n "$found" ] || found=$(obstacles_in_packages)
    [ -z "$found" ] || fail "Nothing was changed, because this is in the way:
$(echo "$found" | sed 's/^/- /')"
}

missing_packages() {
    for package in ca-certificates redis-server nginx certbot; do
        is_installed $package || printf ' %s' $package
    done
    # A second version of PostgreSQL would bring a second cluster.
    is_installed postgresql || sql </dev/null 2>/dev/null || printf ' postgresql'
}

install_packages() {
    missing=$(missing_packages)
    [ -n "$missing" ] || return 0
    step "Installing$missing"
    # shellcheck disable=SC2086
    apt_get install --no-install-recommends $missing
    # The package starts a Redis without a password, which nothing here uses.
    case $missing in *redis-server*) systemctl disable --quiet --now redis-server ;; esac
}

write_settings() {
    [ -e "$SITE_NAME" ] || : >"$SITE_NAME"
    case $(setting DATABASE_URL) in *:PASSWORD@*)
        port=$(echo "SHOW port" | sql)
        put_setting DATABASE_URL "postgresql://ppcfetch:$(secret)@127.0.0.1:$port/ppcfetch"
    esac
    case $(setting REDIS_URL) in *:PASSWORD@*)
        put_setting REDIS_URL "redis://:$(secret)@127.0.0.1:$REDIS_PORT/0"
    esac
    key=$(setting SECRET_KEY)
    if [ -z "$key" ]; then
        ! grep -Eqi '^[^#]*PPCFETCH_SECRET_KEY.{32}' "$SETTINGS" ||
            fail "$SETTINGS has a secret key that is not read: keep one line PPCFETCH_SECRET_KEY=KEY."
        put_setting SECRET_KEY "$(secret)"
    fi
    if [ "$(cat "$SITE_NAME")" != "$site" ]; then
        put_setting TRUSTED_HOSTS "$site"
        put_setting SITE_URL "https://$site"
        echo "$site" >"$SITE_NAME"
    fi
}

password_in() { setting "$1" | sed 's|.*://[^:]*:\(.*\)@.*|\1|'; }

create_database() {
    sql <<END
CREATE DATABASE ppcfetch OWNER ppcfetch TEMPLATE template0 ENCODING 'UTF8'
    LOCALE_PROVIDER libc LC_COLLATE 'C' LC_CTYPE 'C.UTF-8'
END
}

set_up_postgres() {
    step "Setting up PostgreSQL and Redis"
    has_role ppcfetch || sql <<END
SET log_statement = none;
SET log_min_error_statement = panic;
CREATE ROLE ppcfetch LOGIN PASSWORD '$(password_in DATABASE_URL)';
END
    has_database || create_database
}

install_redis_check() {
    install -D -m 0644 "$source/deploy/redis-override.conf" \
        /etc/systemd/system/redis-server@ppcfetch.service.d/ppcfetch.conf
}

set_up_redis() {
    install -d -o redis -g redis -m 0750 /var/lib/redis/ppcfetch
    if [ ! -e "$REDIS_CONFIG" ]; then
        install -o redis -g redis -m 0600 /dev/stdin "$REDIS_CONFIG.new" <<END
bind 127.0.0.1
port $REDIS_PORT
requirepass $(password_in REDIS_URL)
dir /var/lib/redis/ppcfetch
appendonly yes
maxmemory-policy noeviction
END
        mv "$REDIS_CONFIG.new" "$REDIS_CONFIG"
    fi
    systemctl reset-failed redis-server@ppcfetch 2>/dev/null || true
    systemctl enable --quiet --now redis-server@ppcfetch
}

restore_backup() {
    ! has_tables || return 0
    rm -f "$RESTORED" # An earlier restore has failed, or was refused.
    [ -n "$backup" ] || return 0
    step "Restoring $backup"
    checksum "$backup" >"$RESTORED"
    ppcfetch restore "$backup"
    if ppcfetch db kind --json | grep -q '"kind": "invented"'; then
        echo "DROP DATABASE ppcfetch" | sql
        create_database
        fail "That backup holds the demo's invented ads. Run this again without --restore."
    fi
}

# Make standard input our nginx site; if nginx refuses it, put back what was there.
put_nginx_site() {
    before=$(cat "$NGINX_SITE" 2>/dev/null) || true
    cat >"$NGINX_SITE"
    [ -e /proc/net/if_inet6 ] || sed -i '/listen \[::\]/d' "$NGINX_SITE"
    if ! /usr/sbin/nginx -t -q; then
        if [ -n "$before" ]; then printf '%s\n' "$before" >"$NGINX_SITE"; else rm "$NGINX_SITE"; fi
        fail "nginx refuses the site, for the reason above. Its configuration is as it was."
    fi
    systemctl try-reload-or-restart nginx
}

nginx_site() {
    sed "s|live/ppc[.]example|live/ppcfetch-$site|; s|server_name ppc[.]example|server_name $site|
        s|/var/www/html|$CHALLENGES|; 1s|.*|# Written by ppcfetch's deploy/install --site.|; 2d" \
        "$source/deploy/nginx.conf" | updated_nginx_site
}

updated_nginx_site() {
    has_http2_directive=0
    version=$(/usr/sbin/nginx -v 2>&1 | sed 's|.*/\([0-9.]*\).*|\1|')
    dpkg --compare-versions "$version" lt 1.25.1 || has_http2_directive=1
    awk -v has_http2_directive=$has_http2_directive -f "$source/deploy/update-nginx.awk"
}

update_nginx_site() {
    has_https || return 0
    updated=$(updated_nginx_site <"$NGINX_SITE")
    [ "$updated" != "$(cat "$NGINX_SITE")" ] || return 0
    echo "Updating $NGINX_SITE; your own lines stay."
    printf '%s\n' "$updated" | put_nginx_site ||
        echo "Compare $NGINX_SITE with $source/deploy/nginx.conf yourself." >&2
}

set_up_https() {
    step "Setting up HTTPS for $site"
    systemctl enable --quiet --now nginx certbot.timer
    ! has_https || return 0 # The file may have been adapted since.
    install -d "$CHALLENGES"
    # Until there is a certificate, nginx can only take the last server block, that for port 80.
    nginx_site | awk '/^server/ { block = "" } { block = block $0 "\n" } END { printf "%s", block }' |
        put_nginx_site
    certbot certonly --quiet --non-interactive --agree-tos --register-unsafely-without-email \
        ${acme_server:+--server "$acme_server"} --keep-until-expiring --cert-name "ppcfetch-$site" \
        --webroot --webroot-path "$CHALLENGES" --domain "$site" \
        --deploy-hook "systemctl reload nginx" ||
        fail "There is no certificate. Check that $site points to this machine and that
the ports 80 and 443 are open to the internet, then run this again."
    nginx_site | put_nginx_site
}

# A breaking upgrade shuts the old release out, so the only way back is a backup. Every attempt
# makes a new one, because the old release may have run again since the last attempt.
# shellcheck disable=SC2086
upgrade_if_breaking() {
    upgrade_backup=''
    has_tables || return 0
    plan=$(new_ppcfetch db upgrade --dry-run --json) ||
        fail "The current release stays, because the database cannot be read."
    is_breaking "$plan" || return 0

    step "Stopping the services, because the old release cannot use the new schema"
    trap 'fail_while_stopped "The upgrade was interrupted."' HUP INT TERM
    systemctl stop $SITE 'ppcfetch-worker@*' ppcfetch-transcribe

    step "Saving a backup"
    while upgrade_backup=/var/backups/ppcfetch-before-upgrade-$(date -u +%Y%m%d-%H%M%S) &&
        [ -e "$upgrade_backup" ]; do sleep 1; done
    new_ppcfetch backup "$upgrade_backup" ||
        fail_while_stopped "The backup failed, so the upgrade was not tried."

    step "Upgrading the schema"
    new_ppcfetch db upgrade || fail_while_stopped "The upgrade failed. The backup is $upgrade_backup."
    trap - HUP INT TERM
}

fail_while_stopped() {
    way_back="    systemctl start $SITE $WORKERS"
    # An earlier run without --site has already switched to the new release.
    [ "$previous" != "$release" ] || way_back="    git -C $source checkout OLDER-COMMIT
    $source/deploy/install
$way_back"
    fail "
$1
The services are stopped. Remove the cause and run this again. An unfinished upgrade changes no
data, so you can also return to the old release without a restore:

$way_back"
}

# shellcheck disable=SC2086
update_running_site() {
    has_tables || return 0
    step "Updating the database"
    systemctl start ppcfetch-upgrade || fail "That failed: see 'journalctl -u ppcfetch-upgrade'."
    systemctl try-restart ppcfetch-web
    ! systemctl is-enabled --quiet ppcfetch-web || systemctl start $SITE
    systemctl try-restart $WORKERS
    ! systemctl is-enabled --quiet ppcfetch-worker@bulk || systemctl start $WORKERS
}

is_ready() {
    "$opt/$release/bin/python" -I -c 'import http.client as h, sys
site = h.HTTPConnection("127.0.0.1", 8000, timeout=10)
site.request("GET", "/readyz")
sys.exit(site.getresponse().status != 200)' 2>/dev/null
}

# shellcheck disable=SC2086
start_services() {
    step "Starting the services"
    systemctl enable --quiet --now $SITE $WORKERS ppcfetch-backup.timer
    deadline=$(($(date +%s) + 120))
    until is_ready; do
        [ "$(date +%s)" -lt $deadline ] ||
            fail "The site does not answer: see 'journalctl -u ppcfetch-web'."
        sleep 1
    done
    ls /var/backups/ppcfetch-? >/dev/null 2>&1 || systemctl start ppcfetch-backup ||
        fail "The first backup failed: see 'journalctl -u ppcfetch-backup'."
}

make_server() {
    write_settings
    set_up_postgres
    set_up_redis
    restore_backup
    update_running_site
    set_up_https
    step "Your source, country, account and mail"
    ppcfetch setup || fail "The server is not finished: run this again."
    start_services
    cat <<END

ppcfetch is running at https://$site

  Change an answer  ppcfetch setup
  Look for faults   ppcfetch doctor
  Backups           /var/backups/ppcfetch-*, every night; copy them to another machine
END
    [ -z "$upgrade_backup" ] || echo "  The way back      $upgrade_backup; see docs/upgrade.md"
    [ -z "$backup" ] || cat <<END

After a restore, nobody gets in and no job runs. Repeat the changes that 'ppcfetch doctor' lists,
and then open the site with: ppcfetch db dismiss-restore
END
}

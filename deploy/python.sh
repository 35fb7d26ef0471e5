# Chooses the Python for the Makefile and for deploy/install, which both read this file with `.`.
# The order is: the Python that the user has named, one on the PATH, and one from conda-forge.
# shellcheck shell=sh

# The oldest version that works. It is also the preferred one, because RapidOCR runs on no other.
PYTHON_VERSION=3.14
# micromamba's installer may leave the program off the PATH. It defines a shell function, which
# scripts do not inherit, and names the program in MAMBA_EXE.
MICROMAMBA=${MICROMAMBA-$(command -v micromamba || command -v "${MAMBA_EXE:-micromamba}" || true)}
# deploy/install sets this, so that a Python counts only if the systemd services can run it.
python_is_for_services=''

# Succeed if a command is a Python of PYTHON_VERSION or newer.
is_recent_python() {
    "$@" -c "import sys; sys.exit(sys.version_info < (${PYTHON_VERSION%.*}, ${PYTHON_VERSION#*.}))" \
        </dev/null >/dev/null 2>&1
}

services_can_run() {
    # The units hide these folders with ProtectHome and PrivateTmp.
    case $1 in /home/* | /root/* | /run/user/* | /tmp/* | /var/tmp/*) return 1 ;; esac
    # The user ppcfetch may not exist yet, and has no more rights than the user nobody.
    (cd / && setpriv --reuid 65534 --regid 65534 --clear-groups env -i "$1" -c 'import ssl') \
        >/dev/null 2>&1
}

# Print the path of the program behind a command if ppcfetch can use it. Otherwise print why not,
# and fail. The command may be a shim of pyenv, or belong to an environment that is about to go.
inspect_python() (
    program=$("$@" -c 'import sys; print(sys._base_executable)' </dev/null 2>/dev/null | tail -n 1)
    if [ ! -x "$program" ]; then
        echo "$* does not run."
    elif ! is_recent_python "$program"; then
        echo "$* is older than $PYTHON_VERSION."
    elif ! "$program" -c 'import ensurepip' >/dev/null 2>&1; then
        echo "$* cannot make environments. On Debian or Ubuntu, install its package python3.X-venv."
    elif ! "$program" -c 'import ssl' >/dev/null 2>&1; then
        echo "$* was built without the module ssl."
    elif [ -z "$python_is_for_services" ]; then
        echo "$program" && return
    elif services_can_run "$(realpath "$program")"; then
        realpath "$program" && return
    else
        echo "$* is in a home folder, a temporary folder or a private one, where the services cannot run it."
    fi
    return 1
)

explain_missing_python() {
    cat >&2 <<END
Nothing was changed, because ppcfetch needs Python $PYTHON_VERSION or newer.$1
Install such a Python, and name it in the variable PYTHON if it is not on the PATH. Or leave PYTHON
unset and install micromamba, with which ppcfetch gets its own. See docs/install.md#get-python.
END
}

# Print the path of the Python to use. The arguments, if any, are the command that the user has
# named. Print nothing if `fetch_python` has to get a Python, and fail if it cannot. Change nothing.
find_python() (
    newline='
'
    if [ $# -gt 0 ]; then
        result=$(inspect_python "$@") && echo "$result" && return
        explain_missing_python "$newline- $result"
        return 1
    fi

    newer_python='' reasons=''
    IFS=:
    for folder in $PATH; do
        for command in "$folder/python3" "$folder"/python3.1[4-9] "$folder"/python3.[2-9][0-9]; do
            [ -x "$command" ] || continue
            # In the clone, pyenv's shims fail unless the version in .python-version is installed.
            if ! result=$(inspect_python "$command") && ! result=$(cd / && inspect_python "$command"); then
                reasons="$reasons$newline- $result"
            elif "$result" --version | grep -qF "Python $PYTHON_VERSION."; then
                echo "$result" && return
            else
                newer_python=${newer_python:-$result}
            fi
        done
    done
    if [ -z "$newer_python$MICROMAMBA" ]; then
        explain_missing_python "$reasons"
        return 1
    fi
    echo "$newer_python"
)

# Install conda-forge's Python into a folder, given by its absolute path, and print the program's
# path. A complete one is kept, unless it was moved or copied: its files contain their old path.
fetch_python() (
    stamp=$1/installed-at
    if [ "$(cat "$stamp" 2>/dev/null)" != "$1" ] || ! is_recent_python "$1/bin/python3"; then
        echo "Installing Python $PYTHON_VERSION from conda-forge ..." >&2
        rm -rf "$1"
        if ! "$MICROMAMBA" create --quiet --yes --override-channels --channel conda-forge \
            --prefix "$1" "python=$PYTHON_VERSION" </dev/null >&2; then
            rm -rf "$1"
            echo "conda-forge did not deliver Python, for the reason above. Try again, or see" \
                "docs/install.md#get-python for other ways to get Python $PYTHON_VERSION." >&2
            return 1
        fi
        # `micromamba update` must not change the version for which the packages are installed.
        echo "python $PYTHON_VERSION.*" >"$1/conda-meta/pinned"
        echo "$1" >"$stamp"
    fi
    echo "$1/bin/python3"
)

# Needs only make, and a Python that deploy/python.sh accepts or micromamba.
# Paths are relative, so any folder will do.

SHELL := /bin/sh
MAKEFLAGS += --no-print-directory
# Every test starts processes: without compiled files each would compile all it imports.
unexport PYTHONDONTWRITEBYTECODE
# conda-forge's Python brings its own certificate authorities. Let its pip trust the system's too.
ifneq ($(wildcard /etc/ssl/certs/ca-certificates.crt),)
export SSL_CERT_DIR ?= /etc/ssl/certs
endif
BIN := .venv/bin
PIP := PIP_NO_COMPILE=1 PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_NO_INPUT=1 $(BIN)/python -m pip
INSTALL := $(BIN)/python requirements/install.py
CODE := ppcfetch web workers migrations fixtures tests
CLOCK = $(if $(WHEN),$(BIN)/python -m tests.support.moved_clock "$(WHEN)")
# Tests create and delete many databases, which is quicker in memory. It needs 8 GiB of room.
IN_MEMORY = $(shell [ -z "$(TMPDIR)" ] && [ -w /dev/shm ] \
	&& ! grep -qs ' /dev/shm .*noexec' /proc/mounts \
	&& df -Pk /dev/shm | awk 'NR == 2 && $$4 >= 8 * 1024 * 1024 { print "TMPDIR=/dev/shm" }')
PYTEST = $(IN_MEMORY) $(CLOCK) $(BIN)/python -m pytest --durations 10 \
	$(if $(JUNIT),--junitxml $(JUNIT)/$@.xml)
# More test processes than cores, because tests also wait, and long tests wait more.
EXTRA_JOBS = 1
proof suite soak-tests: EXTRA_JOBS = 2
JOBS ?= $(shell n=$$(($$(nproc 2>/dev/null || echo 2) + $(EXTRA_JOBS))); echo $$((n < 8 ? n : 8)))
PARALLEL = -n $(JOBS) --dist loadfile --no-loadscope-reorder
# A named file runs whole. A folder runs like all tests: in parallel, and without its proofs.
T_HAS_FILE = $(findstring .py,$(T))
# The same as in tests/support/servers/matrix.py. Without micromamba their tests are skipped.
CONDA_FORGE := redis-server-6.2 redis-server-8 valkey-server-9.0
MICROMAMBA := $(shell . deploy/python.sh && echo "$$MICROMAMBA")
SERVERS := $(if $(MICROMAMBA),$(CONDA_FORGE:%=.venv/conda/%.stamp))
# The same as in tests/support/pythons.py.
NEWEST_PYTHON := $(if $(MICROMAMBA),.venv/conda/python-3.15.stamp)
PROOF_NEEDS := test-needs .venv/ocr/installed.lock .venv/fuzz.stamp
# The two parts of `make soak-tests`. Each must end within 45 minutes on two cores.
SOAK_PART_1 := tests/contract
SOAK_PART_2 := --ignore $(SOAK_PART_1)
SOAK_PART = $(if $(PART),$(or $(SOAK_PART_$(PART)),$(error PART must be 1 or 2)))
PACKAGE_TESTS := tests/e2e/installed_package.py tests/e2e/fresh_clone.py
BENCH := $(BIN)/python -m pytest -m bench -p no:randomly -s --timeout 1800 --durations 10
# The benchmarks that guard what users feel.
GUARDS := queue pages routes browsing offers list_rows api assistants flood
COMMA := ,
BENCH_FILES = $(patsubst %,tests/bench/test_%.py,$(subst $(COMMA), ,$(or $(ONLY),$(GUARDS))))
UV := $(BIN)/uv --quiet --no-config --system-certs
COMPILE := $(UV) pip compile --universal \
	--python-version 3.14 --no-strip-extras --no-annotate --generate-hashes \
	--custom-compile-command "make lock"
# Optional parts are never compiled, and never fail the install.
OPTIONAL := $(INSTALL) --only-binary :all:
TESSERACT := $(OPTIONAL) -r requirements/read.lock 2>.venv/tesseract.log \
	|| echo "Going on without the OCR engine Tesseract; .venv/tesseract.log says why."

.DEFAULT_GOAL := help
CATALOGUE := ppcfetch/locale/en/LC_MESSAGES/messages.po

.PHONY: help run setup test newest check package proof suite trial servers ha bench markets simulate replay soak-tests soak soak-simulation soak-steady mutants schema words screenshots lock clean

help: ## list these commands
	@sed -n 's/^\([a-z]*\):.*## /  make \1	/p' Makefile

run: run-needs ## start everything: database, stream, archive emulator, site, workers
	@exec $(BIN)/ppcfetch up --install-ocr requirements/ocr.lock

setup: run-needs ## change from the demo to real ads, your own account and mail
	@exec $(BIN)/ppcfetch setup

test: test-needs ## run the tests, or those of a folder (T=tests/unit/queue), or a file with its proofs; also at another time (WHEN=2028-01-01T12:00)
	@$(PYTEST) $(T) $(if $(T_HAS_FILE),-m "not bench",$(PARALLEL) --ignore tests/bench -m "quick or not proof")

# Not part of CI, so that somebody else's release cannot stop ours.
newest: .venv/dev.stamp $(NEWEST_PYTHON) ## run make test on the newest Python and the newest libraries that pyproject.toml allows (T= as there)
	@$(UV) venv --clear --seed .venv/newest \
		--python $(if $(NEWEST_PYTHON),$(NEWEST_PYTHON:.stamp=/bin),$(BIN))/python
	@$(UV) pip install --python .venv/newest --upgrade --editable '.[local]' --group install --group dev
	@$(MAKE) test BIN=.venv/newest/bin MAKEOVERRIDES=

# Of the tests that `make test` runs, only the property tests run again here, with more examples.
proof: $(PROOF_NEEDS) ## run the longer tests that CI adds: crashes, chaos, deployments, permissions, old data
	@$(PYTEST) $(PARALLEL) --ignore tests/bench --hypothesis-profile thorough \
		-m "((proof and not quick) or hypothesis) and not soak"

soak-tests: $(PROOF_NEEDS) ## run the repetitions and long simulations that CI leaves out, or a part of them (PART=1 or 2)
	@$(PYTEST) $(PARALLEL) $(SOAK_PART) --ignore tests/bench --hypothesis-profile thorough -m soak

servers: test-needs $(SERVERS) ## test the stream and the rate limit on other versions of Redis and Valkey
	@ALL_SERVERS=1 $(PYTEST) $(PARALLEL) tests/contract -k "redis-server- or valkey-server-" \
		--hypothesis-profile thorough

package: .venv/dev.stamp $(NEWEST_PYTHON) ## try the main job from the built wheel on this Python and the newest, and from a fresh clone
	@$(PYTEST) $(PACKAGE_TESTS)

suite: $(PROOF_NEEDS) $(NEWEST_PYTHON) ## run the tests of test, package and proof together, which is quicker than in turn
	@$(PYTEST) $(PARALLEL) --ignore tests/bench --hypothesis-profile thorough -m "not soak" \
		--override-ini "python_files=test_*.py $(notdir $(PACKAGE_TESTS))"

trial: .venv/dev.stamp ## try deploy/install --site on a fresh Debian in a container (as root; SUITE=trixie)
	@tests/e2e/server_trial.sh

ha: test-needs .venv/patroni.stamp ## break Patroni, Sentinel and PgBouncer under load, and time the recovery (ONLY=sentinel)
	@$(BIN)/python -m pytest tests/e2e/availability/failovers.py -q -p no:randomly $(if $(ONLY),-k "$(ONLY)")

check: .venv/dev.stamp ## check spelling, lint, formatting, types, import rules and dead code
	@$(BIN)/codespell
	@$(BIN)/ruff check .
	@$(BIN)/ruff format --check .
	@$(BIN)/mypy
	@$(BIN)/lint-imports
	@$(BIN)/python -m tests.support.dead_code

bench: test-needs ## measure the speeds that users feel, or all (ALL=1), or some (ONLY="inbox fetch")
	@$(BENCH) $(if $(and $(ALL),$(if $(ONLY),,all)),tests/bench,$(BENCH_FILES))

markets: test-needs ## score the news of invented markets, with seeds in parallel (SEEDS=0:20)
	@$(BENCH) tests/bench/test_market.py

simulate: .venv/dev.stamp ## replay one simulated run and print what happened (SEED=7)
	@$(BIN)/python -m tests.simulation --seed $(or $(SEED),0)

replay: test-needs ## play dated listings or ads through workers and site, and print the news (FILE=ads.jsonl ARGS=--help)
	@$(BIN)/python -m tests.support.replay "$(or $(FILE),fixtures/replays/furniture.jsonl)" $(ARGS)

soak: $(PROOF_NEEDS) servers ## run thousands of simulations and crashes, and publish the figures (SEEDS=10000 FIRST=0 CHAOS=100 DEPLOYS=20 MINUTES=60)
	@mkdir -p var $(dir $(or $(JSON),var/soak.json))
	@SOAK=1 $(MAKE) package
	@SOAK=1 $(PYTEST) $(PARALLEL) -m proof --ignore tests/e2e/test_crash_matrix.py \
		--ignore tests/e2e/test_deploys.py --ignore tests/e2e/test_chaos.py
	@SOAK=1 FIGURES=var/matrix.json DEPLOYS=$(or $(DEPLOYS),20) $(BIN)/python -m pytest \
		tests/e2e/test_crash_matrix.py tests/e2e/test_deploys.py
	@$(BIN)/python -m tests.e2e.chaos --schedules $(or $(CHAOS),100) --json var/chaos.json
	@$(MAKE) -j2 soak-simulation soak-steady
	@$(BIN)/python -m tests.support.reliability_page --simulation $(or $(JSON),var/soak.json) \
		--matrix var/matrix.json --chaos var/chaos.json --steady var/steady.json

# These two judge no speed and need a core each, so they run side by side.
soak-simulation:
	@$(BIN)/python -m tests.simulation --first $(or $(FIRST),0) --seeds $(or $(SEEDS),10000) \
		--json $(or $(JSON),var/soak.json)

soak-steady:
	@$(BIN)/python -m tests.e2e.steady_load --minutes $(or $(MINUTES),60) --json var/steady.json

mutants: test-needs ## sabotage one line at a time and print which test notices (ONLY=lease CHANGED=main)
	@$(BIN)/python -m tests.simulation.sabotage --only "$(ONLY)" $(if $(CHANGED),--changed $(CHANGED))

schema: test-needs ## write migrations/schema.sql again, after a new migration
	@$(BIN)/python -m tests.support.schema

words: .venv/dev.stamp ## write or update a catalogue of all sentences, for a translator
	@mkdir -p var $(dir $(CATALOGUE))
	@touch $(CATALOGUE)
	@$(BIN)/pybabel --quiet extract --mapping pyproject.toml --keywords plural:2,3 \
		--no-location --sort-output --omit-header --output-file var/messages.pot .
	@$(BIN)/pybabel --quiet update --input-file var/messages.pot --output-file $(CATALOGUE) \
		--locale en --no-fuzzy-matching --ignore-obsolete --omit-header $(WORDS)
	@echo "Translate $(CATALOGUE). Each process reads it when it starts."

screenshots: test-needs ## follow the walk-throughs and take the pictures of the docs again
	@$(BIN)/python -m tests.support.screenshots

# Locks have hashes but no registry URLs, so any mirror works and none can swap a file. They cover
# all platforms from Python 3.14, and give each Python the newest release that it can use. Each OCR
# engine has its own, because their wheels come late for a new Python.
lock: .venv/dev.stamp ## pin all requirements again, with hashes (UPGRADE=--upgrade for newer ones)
	@$(COMPILE) $(UPGRADE) pyproject.toml --group install --extra read --output-file requirements.lock
	@$(COMPILE) $(UPGRADE) pyproject.toml --group install --extra embedded \
		--constraints requirements.lock --output-file requirements/local.lock
	@$(COMPILE) $(UPGRADE) pyproject.toml --group install --extra embedded --group dev \
		--constraints requirements/local.lock --output-file requirements/dev.lock
	@$(COMPILE) $(UPGRADE) --group read --constraints requirements.lock \
		--output-file requirements/read.lock
	@$(COMPILE) $(UPGRADE) --group ocr --constraints requirements/dev.lock \
		--output-file requirements/ocr.lock
	@$(COMPILE) $(UPGRADE) --group emulator --constraints requirements/local.lock \
		--output-file requirements/emulator.lock
	@$(COMPILE) $(UPGRADE) --group fuzz --no-deps --output-file requirements/fuzz.lock
	@echo 'patroni[etcd3,psycopg3]' | $(COMPILE) $(UPGRADE) - --output-file requirements/ha.lock

clean: ## remove the environment that make created and the caches in this folder, but not ./var
	@$(if $(FOREIGN_VENV),echo "Keeping .venv because make did not create it. To delete it: rm -r .venv",rm -rf .venv)
	@rm -rf .pytest_cache .mypy_cache .ruff_cache .import_linter_cache .hypothesis .coverage
	@find $(CODE) -name __pycache__ -type d -prune -exec rm -rf {} +

# ---- the environment: each stamp is newer than the files it depends on ---------------

# An environment is tied to its folder and to its Python's version. This test imports nothing of
# ours, so that an error in the source or the settings costs no environment.
VENV_FITS := import os, pip, sys; \
	is_here = any(os.path.exists(path) and os.path.samefile(path, ".") for path in sys.path); \
	sys.exit(os.path.exists(".venv/bin/ppcfetch") and not is_here)
WITH_PYTHON_SH := MICROMAMBA="$(MICROMAMBA)" && . deploy/python.sh
STALE_VENV := $(shell [ ! -e .venv/created.stamp ] \
	|| { $(WITH_PYTHON_SH) && is_recent_python .venv/bin/python \
		&& .venv/bin/python -I -c '$(VENV_FITS)'; } >/dev/null 2>&1 || echo stale-venv)
.PHONY: stale-venv
# A folder that holds files but not this mark is somebody else's, and must not be emptied.
FOREIGN_VENV := $(shell [ -e .venv/creating.stamp ] || ls -A .venv 2>/dev/null)
VENV_IS_USABLE := import os, sys; sys.exit(not os.path.samefile(sys.prefix, ".venv"))
FIND_PYTHON = $(WITH_PYTHON_SH) && python=$$(find_python $(PYTHON))
FETCH_PYTHON := { [ -n "$$python" ] || python=$$(fetch_python "$$(pwd -P)/.venv/conda/python"); }
ifdef STALE_VENV
MAKING_VENV := Making .venv again, because it was made for another folder or Python. The data folder is kept ...
else
MAKING_VENV := Making .venv (first start only) ...
endif

.venv/created.stamp: $(STALE_VENV)
	@[ ! -L .venv ] || { \
		echo ".venv is a link, but not to an environment that make has set up for this clone. Remove the link: rm .venv" >&2; \
		exit 1; }
ifdef FOREIGN_VENV
	@# Running venv again could point an existing environment at another Python.
	@[ -e .venv/bin/python ] || [ -L .venv/bin/python ] \
		|| { $(FIND_PYTHON) && $(FETCH_PYTHON) && "$$python" -m venv .venv; }
	@$(WITH_PYTHON_SH) && is_recent_python .venv/bin/python \
		&& .venv/bin/python -I -c '$(VENV_IS_USABLE)' \
		&& .venv/bin/python -I -m ensurepip >/dev/null && .venv/bin/python -I -m pip --version >/dev/null || { \
		echo ".venv is not a working environment of Python $$PYTHON_VERSION or newer. Move it away, or delete it: rm -r .venv" >&2; \
		exit 1; }
	@echo "Installing into the .venv that is already here."
	@# The install replaces this command. Until then, VENV_FITS would take it for another folder's.
	@rm -f .venv/bin/ppcfetch .venv/dev.stamp
else
	@# The old environment is emptied only once the Python for the new one is there. The folder conda
	@# stays, because it may hold that Python, and the PostgreSQL that runs the data folder.
	@# The mark stays while the folder is emptied and filled, so an interrupted install starts again.
	@$(FIND_PYTHON) && echo "$(MAKING_VENV)" \
		&& mkdir -p .venv && touch .venv/creating.stamp && $(FETCH_PYTHON) && rm -f $@ \
		&& find .venv -mindepth 1 -maxdepth 1 ! -name creating.stamp ! -name conda -exec rm -rf {} + \
		&& "$$python" -m venv .venv
endif
	@touch $@

.venv/runtime.stamp: requirements/local.lock pyproject.toml .venv/created.stamp
	@if [ ! -e .venv/dev.stamp ] || [ requirements/local.lock -nt .venv/dev.stamp ] \
		|| [ pyproject.toml -nt .venv/dev.stamp ]; then \
		echo "Installing what ppcfetch needs ..."; \
		$(INSTALL) -r requirements/local.lock || exit; \
		$(TESSERACT); fi
	@$(PIP) install --quiet --no-deps --no-build-isolation --no-index -e .
	@touch $@

.venv/dev.stamp: requirements/dev.lock pyproject.toml .venv/created.stamp
	@echo "Installing what the tests need ..."
	@$(INSTALL) -r requirements/dev.lock
	@$(TESSERACT)
	@$(PIP) install --quiet --no-deps --no-build-isolation --no-index -e .
	@touch $@

.venv/fuzz.stamp: requirements/fuzz.lock .venv/created.stamp
	@echo "Installing the fuzzer ..."
	@$(OPTIONAL) --no-deps --target .venv/fuzz -r requirements/fuzz.lock \
		|| echo "Going on without the fuzzer."
	@touch $@

.venv/patroni.stamp: requirements/ha.lock .venv/created.stamp
	@echo "Installing Patroni ..."
	@rm -rf .venv/patroni
	@$(INSTALL) --no-deps --target .venv/patroni -r requirements/ha.lock
	@touch $@

# A server that is not installed comes from conda-forge if possible, and otherwise from its wheel.
.PHONY: run-needs test-needs
run-needs: .venv/runtime.stamp
	@$(if $(MICROMAMBA),$(BIN)/python -m ppcfetch.wiring.missing_servers)

test-needs: .venv/dev.stamp
	@$(if $(MICROMAMBA),$(BIN)/python -m tests.support.servers.chosen)

.venv/conda/%.stamp: .venv/created.stamp
	@.venv/bin/python -m ppcfetch.infrastructure.local_servers.conda_forge $*

.venv/ocr/installed.lock: requirements/ocr.lock .venv/created.stamp | .venv/dev.stamp
	@echo "Installing RapidOCR ..."
	@$(BIN)/python -m ppcfetch.ad_content.ocr.install requirements/ocr.lock && touch $@ \
		|| echo "Going on without RapidOCR."

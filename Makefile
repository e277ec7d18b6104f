# Development tasks. Run `make` to list them.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
UV_VERSION := 0.14.1
PYTHON ?= # interpreter for the virtual environment; defaults to python3
export NO_MKDOCS_2_WARNING := 1
BIN := .venv/bin
# Integration and lab tests often wait, so more files run at once than in the fast tier.
SLOW_WORKERS = $${WORKERS:-$$(($$(nproc) < 4 ? 2 * $$(nproc) + 1 : 8))}
# As root, CI fails unless these suites ran. Ubuntu has no usable Chromium package, but GitHub's image brings one.
SUITES = lab postgres shellcheck $(shell grep -qs '^ID=ubuntu' /etc/os-release && ! command -v chromium >/dev/null || echo browser)
REQUIRED_SUITES = $(if $(filter 0,$(shell id -u)),$(SUITES:%=--require-suite=%))

.PHONY: help setup demo docs quick test ci ci-fast ci-slow test-lab test-all acceptance check static lint image bench chaos drills pictures translations constraints clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-9s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: .venv/.synced ## create the virtual environment with the locked dependencies

demo: setup ## start the demo: simulated nodes and a local Slack
	$(BIN)/python -m bot demo

docs: .venv/.docs ## build the documentation in site/; to serve it: python3 -m http.server --directory site
	$(BIN)/mkdocs build --strict

quick: lint ## run ruff and the tests of the uncommitted changes; BASE=main includes the commits since
	$(BIN)/python -m scripts.quick $(or $(BASE),HEAD)

test: setup ## run the fast tests: no root, system packages or retries
	WORKERS=$${WORKERS:-$$(($$(nproc) < 8 ? $$(nproc) : 8))} scripts/test --tier fast
	@echo
	@echo 'Not run by `make test` (as root, these install the Debian packages they need):'
	@echo '  make ci                  static checks; integration, PostgreSQL, chaos and model tests; browser and lab smoke tests'
	@echo '  make test-lab K=remove   one action against real corosync, systemd and sshd (root only)'
	@echo '  make test-all            everything, including all lab, browser and Slack SDK tests'

check: static test ## run the static checks and the fast tests

ci: setup ## run the CI suite: `check`, integration tests and smoke tests
	$(MAKE) --no-print-directory -j2 --output-sync=line ci-fast ci-slow

# The static checks and the fast tests use the processor while the integration tests wait.
ci-fast: static .venv/.test-packages .venv/.docs
	WORKERS=$${WORKERS:-$$(($$(nproc) < 4 ? $$(nproc) : 4))} $(MAKE) --no-print-directory test

ci-slow: .venv/.test-packages .venv/.docs
	WORKERS=$${WORKERS:-$$(($$(nproc) < 4 ? 2 * $$(nproc) : 8))} scripts/test --tier ci $(REQUIRED_SUITES)

test-lab: setup .venv/.test-packages ## run the lab tests; K=remove selects by name, like pytest -k
	@$(BIN)/python -c 'from tests.lab.requirements import unavailable_reason; raise SystemExit((why := unavailable_reason()) and f"Cannot run the lab: {why}")'
	WORKERS=$(SLOW_WORKERS) scripts/test -m lab -k '$(K)' tests/lab tests/contract tests/chaos

test-all: ci .venv/.peers ## run every test this machine supports
	WORKERS=$(SLOW_WORKERS) scripts/test --tier full $(filter %=lab %=browser,$(REQUIRED_SUITES))

acceptance: setup ## run the bot against disposable Proxmox VE hosts: HOSTS=hosts.toml; S="links certs" selects scenarios
	$(if $(and $(HOSTS),$(filter command,$(origin HOSTS))),,$(error Name the inventory: make acceptance HOSTS=hosts.toml. See tests/acceptance/README.md))
	$(BIN)/python -m tests.acceptance "$(HOSTS)" $(S)

image: setup .venv/.test-packages ## build the container image on Debian and test it read-only
	$(BIN)/pytest tests/lab/test_image.py

bench: .venv/.bench ## run the benchmarks; B="peers scale" selects by name
	$(BIN)/python -m benchmarks $(B)

chaos: setup ## run the long chaos test, which kills, pauses and disconnects bots at random
	$(BIN)/python -m tests.chaos

drills: setup ## run 10,000 outage drills on all cores; COUNT=500 SEED=1000 runs others
	$(BIN)/python -m tests.drills --count $(or $(COUNT),10000) --seed $(or $(SEED),0)

pictures: setup .venv/.test-packages ## regenerate the README's picture with its browser test
	$(BIN)/pytest tests/browser/test_readme.py
	cp dist/pictures/overview.png docs/

translations: setup ## update, check and compile the French catalog
	$(BIN)/python -m scripts.translations

constraints: setup ## write the versions in uv.lock to constraints.txt, which the install command uses
	$(BIN)/uv export --quiet --locked --no-dev --extra bmc --extra postgres --extra pictures --no-emit-project --no-hashes --no-annotate --no-header --output-file constraints.txt

clean: ## remove the virtual environment, build output and caches
	rm -rf .venv site dist/test-results .pytest_cache .ruff_cache .mypy_cache .hypothesis .import_linter_cache tests/peers/node_modules
	find . -name __pycache__ -type d -prune -exec rm -rf {} +

lint: setup
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .

static: lint ## run ruff, mypy and the import contracts
	$(BIN)/mypy
	$(BIN)/lint-imports

.venv/.uv-$(UV_VERSION):
	PYTHON=$(PYTHON) scripts/make-venv
	$(BIN)/python -m pip install --quiet --disable-pip-version-check uv==$(UV_VERSION)
	touch $@

# --inexact keeps pip and uv installed.
.venv/.synced: .venv/.uv-$(UV_VERSION) pyproject.toml uv.lock
	VIRTUAL_ENV=$(CURDIR)/.venv $(BIN)/uv sync --quiet --locked --all-extras --inexact --compile-bytecode --python $(BIN)/python
	touch $@

.venv/.docs: .venv/.synced
	VIRTUAL_ENV=$(CURDIR)/.venv $(BIN)/uv sync --quiet --locked --all-extras --group docs --inexact --compile-bytecode --python $(BIN)/python
	touch $@

.venv/.bench: .venv/.synced
	VIRTUAL_ENV=$(CURDIR)/.venv $(BIN)/uv sync --quiet --locked --all-extras --group bench --inexact --compile-bytecode --python $(BIN)/python
	touch $@

.venv/.test-packages: scripts/install-test-packages .venv/.synced
	scripts/install-test-packages $@

.venv/.peers: .venv/.test-packages $(wildcard tests/peers/package-lock.json)
	if test -f tests/peers/package.json && command -v npm >/dev/null; then npm ci --prefix tests/peers --no-audit --no-fund; fi
	touch $@

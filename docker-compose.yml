# PostgreSQL, Redis, the site, both pools and OCR. Put PPCFETCH_SECRET_KEY, POSTGRES_PASSWORD and
# REDIS_PASSWORD into .env (each from `openssl rand -hex 24`), then run: docker compose up -d
# For real ads, set PPCFETCH_SOURCE and a provider's PPCFETCH_SOURCE_KEY there too; for the
# emulator, COMPOSE_PROFILES=emulator. docs/install.md has all steps.

x-logging: &logging
  driver: json-file
  options:
    max-size: 10m
    max-file: "3"

x-ppcfetch: &ppcfetch
  # Only `migrate` builds it: several services that build one image fail when they run in parallel.
  image: ppcfetch
  pull_policy: never
  logging: *logging
  restart: unless-stopped
  env_file: .env # for all other settings
  environment:
    PPCFETCH_DATABASE_URL: postgresql://ppcfetch:${POSTGRES_PASSWORD:?set it in .env}@postgres/ppcfetch
    PPCFETCH_REDIS_URL: redis://:${REDIS_PASSWORD:?set it in .env}@redis:6379/0
    PPCFETCH_SOURCE: ${PPCFETCH_SOURCE:-}
    PPCFETCH_SOURCE_KEY: ${PPCFETCH_SOURCE_KEY:-}
    PPCFETCH_SOURCE_URL: ${PPCFETCH_SOURCE_URL:-}
    PPCFETCH_ONLY_COUNTRY: ${PPCFETCH_ONLY_COUNTRY:-}
    PPCFETCH_ARCHIVE_URL: ${PPCFETCH_ARCHIVE_URL:-http://archive:8100}
    PPCFETCH_SECRET_KEY: ${PPCFETCH_SECRET_KEY:?set it in .env}
    PPCFETCH_HOST: 0.0.0.0
    PPCFETCH_PORT: ${PUBLISHED_PORT:-8000} # the same inside, so that links have it
    PPCFETCH_DATA_DIR: /data
  depends_on:
    migrate:
      condition: service_completed_successfully
    postgres:
      condition: service_healthy
      # Restart in turn: a worker that cannot record its stop counts as crashed. Needs Compose 2.17.
      restart: true
    redis:
      condition: service_healthy

services:
  postgres:
    image: postgres:18
    shm_size: 256mb # parallel queries and index builds outgrow Docker's 64 MB
    logging: *logging
    restart: unless-stopped
    environment:
      POSTGRES_USER: ppcfetch
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it in .env}
      POSTGRES_DB: ppcfetch
    volumes:
      - postgres:/var/lib/postgresql
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -h 127.0.0.1 -U ppcfetch -d ppcfetch"]
      interval: 5s
      timeout: 3s
      retries: 20
    stop_grace_period: 60s

  redis:
    image: redis:7
    logging: *logging
    restart: unless-stopped
    command:
      - sh
      - -c
      # Redis refuses a file that a power cut has damaged; the workers fill an empty Redis again.
      # The image's entrypoint gives up root only when its first argument is the server.
      - |
        if [ -d appendonlydir ] && ! redis-check-aof appendonlydir/appendonly.aof.manifest; then
          rm -rf damaged; mv appendonlydir damaged; echo "The data is damaged: Redis starts empty."
        fi
        exec docker-entrypoint.sh redis-server --appendonly yes --appendfsync everysec \
          --maxmemory-policy noeviction --requirepass "$$REDIS_PASSWORD"
    environment:
      REDIS_PASSWORD: ${REDIS_PASSWORD:?set it in .env}
      REDISCLI_AUTH: ${REDIS_PASSWORD:?set it in .env}
    volumes:
      - redis:/data
    healthcheck:
      test: ["CMD", "redis-cli", "ping"]
      interval: 5s
      timeout: 3s
      retries: 20
    stop_grace_period: 30s

  migrate:
    <<: *ppcfetch
    build: .
    command: ["db", "upgrade"]
    restart: "no"
    depends_on:
      postgres:
        condition: service_healthy

  web:
    <<: *ppcfetch
    command: ["web", "--processes", "2", "--threads", "8"]
    ports:
      # For a browser, or a proxy with https, on this machine.
      - "127.0.0.1:${PUBLISHED_PORT:-8000}:${PUBLISHED_PORT:-8000}"
    healthcheck:
      test:
        - CMD
        - python
        - -c
        - import urllib.request as u; u.urlopen('http://127.0.0.1:${PUBLISHED_PORT:-8000}/readyz', timeout=3)
      interval: 10s
      timeout: 5s
      retries: 6
      start_period: 20s
    stop_grace_period: 30s

  worker-interactive:
    <<: *ppcfetch
    command: ["worker", "--pool", "interactive", "--threads", "4"]
    # Whether the worker still runs and can renew its leases.
    healthcheck:
      test: ["CMD", "ppcfetch", "worker", "--pool", "interactive", "--check"]
      interval: 30s
      timeout: 10s
      retries: 3
      start_period: 20s
    # A stopping worker waits up to 30 seconds for a response, and then requeues its jobs.
    stop_grace_period: 60s

  worker-bulk:
    <<: *ppcfetch
    command: ["worker", "--pool", "bulk", "--threads", "4"]
    healthcheck:
      test: ["CMD", "ppcfetch", "worker", "--pool", "bulk", "--check"]
      interval: 30s
      timeout: 10s
      retries: 3
      start_period: 20s
    stop_grace_period: 60s

  transcriber:
    <<: *ppcfetch
    command: ["transcribe", "--idle-if-off"]
    stop_grace_period: 30s

  archive:
    build:
      context: .
      target: emulator
    image: ppcfetch-emulator
    pull_policy: never
    logging: *logging
    restart: unless-stopped
    profiles: ["emulator"]
    healthcheck:
      test:
        - CMD
        - python
        - -c
        - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/_emulator/healthz', timeout=3)
      interval: 10s
      timeout: 5s
      retries: 6
    stop_grace_period: 10s

volumes:
  postgres:
  redis:

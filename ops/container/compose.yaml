# A validator, a relayer and its Redis on one machine. Each sees only its own settings and secrets (mode 0600, owner 1000):
#   ./etc/validator  node.yaml (with keyDir: /etc/crema/keys), cluster.yaml, addresses.json, keys/, password
#   ./etc/relayer    relayer.yaml, addresses.json, relayer.key
#   REDIS_PASSWORD=... podman-compose -f ops/container/compose.yaml up -d
# After a reboot, podman-restart.service starts only the containers with `restart: always`.
services:
  validator:
    image: crema
    command:
      [
        "--initial-old-space-size=256",
        "--max-semi-space-size=8",
        "scripts/crema.mjs",
        "run",
        "--config",
        "/etc/crema/node.yaml",
      ]
    restart: always
    stop_grace_period: 30s
    read_only: true
    tmpfs: ["/tmp"]
    cap_drop: ["ALL"]
    security_opt: ["no-new-privileges:true"]
    ports: ["7000:7000", "127.0.0.1:8080:8080"]
    environment:
      CREMA_DATA_DIR: /var/lib/crema
      CREMA_API_HOST: 0.0.0.0
      # Requests to port 8080 on the host come from a trusted proxy; see ops/proxy.
      CREMA_API_PROXIES: 10.0.0.0/8,172.16.0.0/12
    volumes:
      - validator:/var/lib/crema
      # Must be writable, because the signing record is stored next to the keys.
      - ./etc/validator:/etc/crema
    healthcheck: &health
      test: ["CMD", "crema", "health", "--live", "--data-dir", "/var/lib/crema"]
      interval: 30s
      timeout: 30s
      retries: 3
      start_period: 30s
  relayer:
    image: crema
    command: ["scripts/crema.mjs", "relayer", "run", "--config", "/etc/crema/relayer.yaml"]
    restart: always
    stop_grace_period: 30s
    read_only: true
    tmpfs: ["/tmp"]
    cap_drop: ["ALL"]
    security_opt: ["no-new-privileges:true"]
    depends_on: ["redis"]
    ports: ["127.0.0.1:9464:9464"]
    environment:
      CREMA_DATA_DIR: /var/lib/crema
      # Lets Prometheus connect. On this address, the dashboard requires a password (dashboardPasswordFile).
      CREMA_HTTP_HOST: 0.0.0.0
      REDIS_URL: redis://default:${REDIS_PASSWORD:?set a password}@redis:6379
    volumes:
      - relayer:/var/lib/crema
      - ./etc/relayer:/etc/crema:ro
    healthcheck:
      <<: *health
      # podman-compose 1.0 breaks the quotes in a CMD list.
      test:
        - CMD-SHELL
        - node -e "fetch('http://127.0.0.1:9464/healthz').then((r) => process.exit(Number(!r.ok)))"
  redis:
    image: redis:8
    command:
      [
        "redis-server",
        "--requirepass",
        "${REDIS_PASSWORD:?set a password}",
        "--appendonly",
        "yes",
        "--maxmemory-policy",
        "noeviction",
      ]
    restart: always
    read_only: true
    cap_drop: ["ALL"]
    security_opt: ["no-new-privileges:true"]
    user: "999:999"
    volumes:
      - redis:/data
volumes:
  validator:
  relayer:
  redis:

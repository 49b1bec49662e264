# Three nodes and a worker on one host, in containers that reach each other by hostname.
# docs/how-to/deployment.md describes the secrets that .env must hold, and how an application connects.
x-node: &node
  image: glassraft
  pull_policy: never
  environment:
    # A node refuses to start if this is empty. Requiring it here would also break `docker compose config`.
    GLASSRAFT_SECRETS: ${GLASSRAFT_SECRETS:-}
  restart: unless-stopped
  stop_grace_period: 30s
  healthcheck:
    test: ["CMD", "python", "-c", "import socket, urllib.request as r; r.urlopen(f'http://{socket.gethostname()}:7401/healthz')"]

services:
  n1:
    <<: *node
    # Only this service builds the image, because concurrent builds of one tag can fail.
    build: {context: .., dockerfile: deploy/Containerfile}
    hostname: n1
    command: ["node", "--id", "1", "--new-with-peers"]
    ports: ["127.0.0.1:7401:7401"]
    volumes: ["./config.json:/etc/glassraft/config.json:ro", "n1:/data"]
  n2:
    <<: *node
    hostname: n2
    command: ["node", "--id", "2", "--new-with-peers"]
    ports: ["127.0.0.1:7402:7401"]
    volumes: ["./config.json:/etc/glassraft/config.json:ro", "n2:/data"]
  n3:
    <<: *node
    hostname: n3
    command: ["node", "--id", "3", "--new-with-peers"]
    ports: ["127.0.0.1:7403:7401"]
    volumes: ["./config.json:/etc/glassraft/config.json:ro", "n3:/data"]
  worker:
    image: glassraft
    pull_policy: never
    command: ["worker", "--tasks", "tasks.py", "--concurrency", "4", "--grace", "25"]
    working_dir: /tasks
    volumes: ["./tasks:/tasks:ro"]
    environment:
      GLASSRAFT_CLUSTER: n1:7401,n2:7401,n3:7401
      # Only this account, so that tasks cannot read the secrets of the nodes or the operator.
      GLASSRAFT_SECRET: apps:${GLASSRAFT_APPS_SECRET:-}
    # Compose stops services in reverse order, so the worker can still report the jobs that it finishes.
    depends_on: [n1, n2, n3]
    restart: unless-stopped
    # Longer than --grace, after which the worker still has to stop its job processes and release their jobs.
    stop_grace_period: 45s

volumes: {n1: {}, n2: {}, n3: {}}

# One hub and one hospital. Each normally runs on its own machine, so take the service you need. The image is built
# from the output of 'dotnet cake --target=Pack'. Each site's folder holds its identity folder and node.conf: see
# docs/operations.md. Only a key's owner may read it, so the keys must belong to the image's user 1654.
services:
  hub:
    build: { context: ../../artifacts/FedActors.Node, dockerfile: ../../samples/docker/Dockerfile }
    restart: always
    read_only: true
    user: "1654:1654"
    # The machine's own network: the hub listens at the address that its members file names (a port of 1024 or above,
    # because this user is not root), and operators reach it from this machine as docs/operations.md describes.
    network_mode: host
    volumes:
      - ./hub:/etc/fedactors:ro
      - hub-state:/var/lib/fedactors
      # The node stores each newer members file here.
      - ./hub/identity:/var/lib/fedactors/identity
    tmpfs: ["/tmp"]
    ulimits: { core: 0 }
    security_opt: ["no-new-privileges:true"]
  hospital:
    build: { context: ../../artifacts/FedActors.Node, dockerfile: ../../samples/docker/Dockerfile }
    restart: always
    read_only: true
    user: "1654:1654"
    # A hospital accepts no connections, so it has no port. The node updates this file whenever it hears the hub. So the
    # hospital is also unhealthy while the hub is down. It keeps trying to connect and needs no restart.
    healthcheck: { test: ["CMD-SHELL", "find /var/lib/fedactors/hub-heard -mmin -1 | grep -q ."], start_period: 60s }
    volumes:
      - ./hospital:/etc/fedactors:ro
      - hospital-state:/var/lib/fedactors
      - ./hospital/identity:/var/lib/fedactors/identity
    tmpfs: ["/tmp"]
    ulimits: { core: 0 }
    security_opt: ["no-new-privileges:true"]
volumes:
  hub-state:
  hospital-state:

# Untested: this file is linted, but has never been run. docs/setup/install.md has the commands that form the cluster.
# The three nodes share one machine, so this is a trial: it does not survive the loss of that machine.
name: ringpost

x-node: &node
  build:
    context: ../..
    dockerfile: packaging/docker/Dockerfile
  restart: unless-stopped
  init: true
  # At least 15 s more than the key shutdown.graceMs.
  stop_grace_period: 2m
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  sysctls:
    net.ipv4.ip_unprivileged_port_start: 0
  ulimits:
    nofile: 65536

x-listeners: &listeners
  RINGPOST_IMAPS_LISTEN: ":993"
  RINGPOST_SUBMISSIONS_LISTEN: ":465"

# These apply only while the volume of a node is empty. Without a token, such a node does not start.
x-join: &join
  RINGPOST_MESH_SEEDS: 172.28.25.11:2580,172.28.25.12:2580,172.28.25.13:2580
  RINGPOST_JOIN_TOKEN: ${JOIN_TOKEN:-}

services:
  n1:
    <<: *node
    hostname: mx1.example.org
    environment:
      <<: *listeners
      RINGPOST_HOSTNAME: mx1.example.org
      RINGPOST_MESH_LISTEN: 172.28.25.11:2580
    networks:
      mesh:
        ipv4_address: 172.28.25.11
    ports: ["127.0.0.1:10025:25", "127.0.0.1:10465:465", "127.0.0.1:10993:993"]
    volumes: ["n1:/var/lib/ringpost", "n1-spool:/var/spool/ringpost"]

  n2:
    <<: *node
    hostname: mx2.example.org
    environment:
      <<: [*listeners, *join]
      RINGPOST_NODE_ID: n2
      RINGPOST_HOSTNAME: mx2.example.org
      RINGPOST_MESH_LISTEN: 172.28.25.12:2580
    networks:
      mesh:
        ipv4_address: 172.28.25.12
    ports: ["127.0.0.1:20025:25", "127.0.0.1:20465:465", "127.0.0.1:20993:993"]
    volumes: ["n2:/var/lib/ringpost", "n2-spool:/var/spool/ringpost"]

  n3:
    <<: *node
    hostname: mx3.example.org
    environment:
      <<: [*listeners, *join]
      RINGPOST_NODE_ID: n3
      RINGPOST_HOSTNAME: mx3.example.org
      RINGPOST_MESH_LISTEN: 172.28.25.13:2580
    networks:
      mesh:
        ipv4_address: 172.28.25.13
    ports: ["127.0.0.1:30025:25", "127.0.0.1:30465:465", "127.0.0.1:30993:993"]
    volumes: ["n3:/var/lib/ringpost", "n3-spool:/var/spool/ringpost"]

networks:
  mesh:
    ipam:
      config:
        - subnet: 172.28.25.0/24

volumes:
  n1-spool:
  n2-spool:
  n3-spool:
  n1:
  n2:
  n3:

# Settings of the peers behind the local load balancer. The drain delay is that of AWS.
drain_delay: 25s
api:
  # Every peer follows a "swarm connect" to a node on this machine.
  dial_networks: [127.0.0.1]

api: https://cluster.example:9095

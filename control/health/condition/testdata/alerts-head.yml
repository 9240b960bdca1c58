# Prometheus rules for Redoubt. docs/operating/monitoring.md explains how to install them.
#
# Scrape job names must contain "redoubt", and the metrics must keep their own cluster and node
# labels. An optional namespace label distinguishes clusters that have the same name.
groups:
  - name: redoubt
    interval: 15s
    rules:
      # These two add the shard label. A node too old to report its shard counts as shard 0.
      - record: redoubt:role
        expr: |
          redoubt_role * on (job, instance, cluster, node) group_left (shard)
            group by (job, instance, cluster, node, shard) (redoubt_node_info)
          or on (job, instance, cluster, node) label_replace(redoubt_role, "shard", "0", "", "")
      - record: redoubt:applied_seq
        expr: redoubt_applied_seq + on (job, instance, cluster, node) group_left (shard) 0 * redoubt:role
      # These two have one series for each shard with a primary.
      - record: redoubt:slots
        expr: |
          max by (namespace, cluster, shard) (
            redoubt_slots * on (job, instance, cluster, node) group_left (shard) (redoubt:role == 1)
          )
      - record: redoubt:dataset_bytes
        expr: |
          max by (namespace, cluster, shard) (
            redoubt_dataset_bytes * on (job, instance, cluster, node) group_left (shard) (redoubt:role == 1)
          )

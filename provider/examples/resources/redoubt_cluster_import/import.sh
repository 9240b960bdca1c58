terraform import redoubt_cluster_import.new new

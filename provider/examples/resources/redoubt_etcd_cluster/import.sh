#!/bin/sh
terraform import redoubt_etcd_cluster.second second

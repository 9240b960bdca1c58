locals {
  # Each member reports five samples per period. With several etcd clusters, a margin of one sample per member would
  # hide a silent member.
  etcd_members = var.etcd == null ? 0 : length(var.etcd.instance_ids)
  etcd_samples = local.etcd_members > 5 ? 5 * local.etcd_members - 4 : 4 * local.etcd_members

  # What the machines report without dimensions: the worst of them counts.
  shared = merge(
    {
      head-fill = {
        metric    = "HeadFill", threshold = var.thresholds.head_fill_percent, periods = 3, missing = "notBreaching"
        statistic = "Maximum", comparison = "GreaterThanThreshold"
        text      = "The log's head in etcd fills: object storage is slow or away. At 100 % writes are refused, none is lost."
      }
      host-memory = {
        metric    = "mem_used_percent", threshold = var.thresholds.memory_percent, periods = 5, missing = "missing"
        statistic = "Maximum", comparison = "GreaterThanThreshold"
        text      = "A machine runs out of memory."
      }
      certificate = {
        metric    = "CertificateLeft", threshold = 25, periods = 5, missing = "missing"
        statistic = "Minimum", comparison = "LessThanThreshold"
        text      = "A machine's certificate expires and was not renewed: redoubt-certificate.service on it says why."
      }
      snapshot-age = {
        metric    = "SnapshotAge", threshold = var.thresholds.snapshot_days * 86400, periods = 5, missing = "notBreaching"
        statistic = "Maximum", comparison = "GreaterThanThreshold"
        text      = "A cluster's newest snapshot is old: nodes that start read a long log."
      }
      disk = {
        metric    = "disk_used_percent", threshold = var.thresholds.disk_percent, periods = 5, missing = "missing"
        statistic = "Maximum", comparison = "GreaterThanThreshold"
        text      = "A disk fills. etcd without room for its log stops."
      }
    },
    !var.isolation ? {} : {
      access-policy = {
        metric    = "AccessPolicyCurrent", threshold = 1, periods = 3, missing = "breaching"
        statistic = "Maximum", comparison = "LessThanThreshold"
        text      = "No control plane can write the policy of the hosts' access point: nodes that are placed now cannot start. Its log says why."
      }
      access-policy-fill = {
        metric    = "AccessPolicyFill", threshold = 80, periods = 3, missing = "notBreaching"
        statistic = "Maximum", comparison = "GreaterThanThreshold"
        text      = "The policy of the hosts' access point nears the size that AWS takes: put further clusters into another deployment."
      }
    },
    var.etcd == null ? {} : {
      etcd-sync = {
        metric    = "EtcdWALSyncP99", threshold = var.thresholds.etcd_sync_ms, periods = 5, missing = "missing"
        statistic = "Maximum", comparison = "GreaterThanThreshold"
        text      = "A member of etcd syncs its log slowly: every write waits for the second-fastest member."
      }
      etcd-quota = {
        metric    = "EtcdQuotaUsed", threshold = var.thresholds.etcd_quota_percent, periods = 3, missing = "missing"
        statistic = "Maximum", comparison = "GreaterThanThreshold"
        text      = "etcd's file nears its quota. At the quota it refuses all writes."
      }
      # Each member reports each minute; one that is silent is dead or cut off.
      etcd-members = {
        metric    = "EtcdHasLeader", threshold = local.etcd_samples, periods = 1, missing = "breaching", period = 300
        statistic = "SampleCount", comparison = "LessThanThreshold"
        text      = "A member of etcd does not answer. With one more gone nothing is written."
      }
      etcd-leader = {
        metric    = "EtcdHasLeader", threshold = 1, periods = 2, missing = "breaching"
        statistic = "Minimum", comparison = "LessThanThreshold"
        text      = "A member of etcd sees no leader."
      }
    },
  )
}

resource "aws_cloudwatch_metric_alarm" "shared" {
  for_each            = local.shared
  alarm_name          = "${var.name}-${each.key}"
  alarm_description   = each.value.text
  namespace           = var.metrics_namespace
  metric_name         = each.value.metric
  statistic           = each.value.statistic
  comparison_operator = each.value.comparison
  threshold           = each.value.threshold
  period              = try(each.value.period, 60)
  evaluation_periods  = each.value.periods
  treat_missing_data  = each.value.missing
  alarm_actions       = var.topic_arns
  ok_actions          = var.topic_arns
}

# A node that is a primary says so each minute; silence is an alarm.
resource "aws_cloudwatch_metric_alarm" "no_primary" {
  for_each            = toset(var.clusters)
  alarm_name          = "${var.name}-no-primary-${each.key}"
  alarm_description   = "Cluster ${each.key} has no primary: it takes no writes."
  namespace           = var.metrics_namespace
  metric_name         = "Primaries"
  dimensions          = { Cluster = each.key }
  statistic           = "Sum"
  comparison_operator = "LessThanThreshold"
  threshold           = 1
  period              = 60
  evaluation_periods  = 2
  treat_missing_data  = "breaching"
  alarm_actions       = var.topic_arns
  ok_actions          = var.topic_arns
}

# Only primaries in cluster mode report slots. Hosts report at slightly different times, so one period can miss a moving slot.
resource "aws_cloudwatch_metric_alarm" "slots_unserved" {
  for_each            = toset(var.clusters)
  alarm_name          = "${var.name}-slots-unserved-${each.key}"
  alarm_description   = "Some slots of cluster ${each.key} have no primary. `redoubt doctor` names the shard."
  namespace           = var.metrics_namespace
  metric_name         = "SlotsServed"
  dimensions          = { Cluster = each.key }
  statistic           = "Sum"
  comparison_operator = "LessThanThreshold"
  threshold           = 16384
  period              = 60
  evaluation_periods  = 3
  treat_missing_data  = "notBreaching"
  alarm_actions       = var.topic_arns
  ok_actions          = var.topic_arns
}

resource "aws_cloudwatch_metric_alarm" "etcd_instance" {
  for_each            = var.etcd == null ? {} : var.etcd.instance_ids
  alarm_name          = "${var.name}-${each.key}"
  alarm_description   = "The machine of ${each.key} fails its checks. With two members of three gone nothing is written."
  namespace           = "AWS/EC2"
  metric_name         = "StatusCheckFailed"
  dimensions          = { InstanceId = each.value }
  statistic           = "Maximum"
  comparison_operator = "GreaterThanThreshold"
  threshold           = 0
  period              = 60
  evaluation_periods  = 2
  treat_missing_data  = "breaching"
  alarm_actions       = var.topic_arns
  ok_actions          = var.topic_arns
}

resource "aws_cloudwatch_metric_alarm" "missing_machines" {
  for_each            = var.autoscaling_groups
  alarm_name          = "${var.name}-missing-${each.key}"
  alarm_description   = "${each.key}: fewer machines run than should."
  comparison_operator = "LessThanThreshold"
  threshold           = 0
  evaluation_periods  = 5
  treat_missing_data  = "breaching"
  alarm_actions       = var.topic_arns
  ok_actions          = var.topic_arns

  metric_query {
    id          = "missing"
    expression  = "running - wanted"
    label       = "machines more than wanted"
    return_data = true
  }
  metric_query {
    id = "running"
    metric {
      namespace   = "AWS/AutoScaling"
      metric_name = "GroupInServiceInstances"
      dimensions  = { AutoScalingGroupName = each.value }
      stat        = "Minimum"
      period      = 60
    }
  }
  metric_query {
    id = "wanted"
    metric {
      namespace   = "AWS/AutoScaling"
      metric_name = "GroupDesiredCapacity"
      dimensions  = { AutoScalingGroupName = each.value }
      stat        = "Maximum"
      period      = 60
    }
  }
}

resource "aws_cloudwatch_metric_alarm" "control" {
  alarm_name          = "${var.name}-control"
  alarm_description   = "No instance of the control plane is healthy. Clusters go on; nothing is replaced or changed."
  namespace           = "AWS/NetworkELB"
  metric_name         = "HealthyHostCount"
  dimensions          = { TargetGroup = var.control.target_group, LoadBalancer = var.control.load_balancer }
  statistic           = "Maximum"
  comparison_operator = "LessThanThreshold"
  threshold           = 1
  period              = 60
  evaluation_periods  = 3
  treat_missing_data  = "breaching"
  alarm_actions       = var.topic_arns
  ok_actions          = var.topic_arns
}

resource "aws_cloudwatch_metric_alarm" "endpoint" {
  count               = var.endpoint == null ? 0 : 1
  alarm_name          = "${var.name}-endpoint"
  alarm_description   = "The name of the clusters' endpoints is not kept up to date: when hosts are replaced it leads nowhere."
  namespace           = "AWS/States"
  metric_name         = "ExecutionsSucceeded"
  dimensions          = { StateMachineArn = var.endpoint.state_machine_arn }
  statistic           = "Sum"
  comparison_operator = "LessThanThreshold"
  threshold           = 1
  period              = 60
  evaluation_periods  = 5
  treat_missing_data  = "breaching"
  alarm_actions       = var.topic_arns
  ok_actions          = var.topic_arns
}

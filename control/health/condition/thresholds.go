package condition

import "time"

// Thresholds of etcd and the machines. The health check, the alerts and the runbooks all use them.
const (
	RedundantVoters = 3
	EtcdUsedPercent = 50 // of the quota
	// QuotaPerHead is the least ratio of etcd's quota to the sum of the head limits.
	QuotaPerHead = 4
	// The 99th percentile of the fsync times within SlowFsyncWindow may exceed SlowFsync for SlowFsyncGrace.
	SlowFsync       = 50 * time.Millisecond
	SlowFsyncWindow = 5 * time.Minute
	SlowFsyncGrace  = 10 * time.Minute

	// A disk is full below the two WAL files that etcd allocates ahead. It is low below DiskLow, or below both
	// DiskLowPercent of its size and DiskAmple.
	DiskFull       = 128 << 20
	DiskLow        = 1 << 30
	DiskLowPercent = 10
	DiskAmple      = 8 << 30

	// Servers renew their certificates well before CertificateMargin. Rotating a CA takes an operator.
	CertificateMargin = 14 * day
	CAMargin          = 90 * day
)

// Thresholds of a cluster.
const (
	MaxReplicaLag      = 10 * time.Second
	MemoryUsedPercent  = 90 // of maxmemory
	ClientsUsedPercent = 90 // of maxclients
	HeadUsedPercent    = 50 // of head-limit
	// SealingGrace is how long an upload may take, once a segment is due.
	SealingGrace = 25 * time.Second
	MaxBackupAge = 2 * day
	MaxMirrorLag = 40 * time.Second
	// MoveMismatchShown is for how long a copy that has differed is reported, unless its slots move.
	MoveMismatchShown = time.Hour
	// RegionReportGrace is how long a standby or a new mirror may be unchecked before that is a warning.
	RegionReportGrace = 2 * time.Minute
	// MaxMirrorSilence is the time after which a mirror that does not report counts as failing.
	MaxMirrorSilence = 5 * time.Minute
)

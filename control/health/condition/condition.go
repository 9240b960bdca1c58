// Package condition is the table of health conditions. A [Row] is the single source for the health check's
// thresholds and advice, for the Prometheus alerts, and for the runbook. Alerts and scripts rely on the codes, so
// they never change.
//
// After a change, run `go test ./control/health/condition -update`.
package condition

// Conditions of an installation and its machines.
const (
	NoQuorum           = "NoQuorum"
	EtcdDataLost       = "EtcdDataLost"
	RecoveryUnfinished = "RecoveryUnfinished"
	NotRedundant       = "NotRedundant"
	MachineDown        = "MachineDown"
	MachineNotReady    = "MachineNotReady"
	VoterDown          = "VoterDown"
	AgentDown          = "AgentDown"
	NodePortsFiltered  = "NodePortsFiltered"
	NoControlPlane     = "NoControlPlane"
	ControlPlaneHalted = "ControlPlaneHalted"
	EtcdMembersDiffer  = "EtcdMembersDiffer"
	DiskSpace          = "DiskSpace"
	DiskReadOnly       = "DiskReadOnly"
	EtcdSpace          = "EtcdSpace"
	QuotaTooSmall      = "QuotaTooSmall"
	ChangeUnfinished   = "ChangeUnfinished"
)

// Conditions of a cluster.
const (
	NoPrimary           = "NoPrimary"
	ReplicaMissing      = "ReplicaMissing"
	ReplicaBehind       = "ReplicaBehind"
	EtcdUnavailable     = "EtcdUnavailable"
	SlotsUnserved       = "SlotsUnserved"
	ChangeBlocked       = "ChangeBlocked"
	NodeQuarantined     = "NodeQuarantined"
	ScriptBlocksNode    = "ScriptBlocksNode"
	WritesStopped       = "WritesStopped"
	EncryptionBlocked   = "EncryptionBlocked"
	MemorySpace         = "MemorySpace"
	SealingStalled      = "SealingStalled"
	HeadFilling         = "HeadFilling"
	LogIncomplete       = "LogIncomplete"
	LogGap              = "LogGap"
	MemoryDiffers       = "MemoryDiffers"
	MoveMismatch        = "MoveMismatch"
	VerificationOverdue = "VerificationOverdue"
	StorageDamaged      = "StorageDamaged"
	ScrubOverdue        = "ScrubOverdue"
	BackupFailing       = "BackupFailing"
	BackupOld           = "BackupOld"
	MirrorFailing       = "MirrorFailing"
	MirrorLagging       = "MirrorLagging"
	StandbyStalled      = "StandbyStalled"
	StandbyUnfit        = "StandbyUnfit"
)

// Conditions of both.
const (
	BucketUnreachable   = "BucketUnreachable"
	BucketUnsafe        = "BucketUnsafe"
	CertificateExpiring = "CertificateExpiring"
	ReportMissing       = "ReportMissing"
)

// Conditions of an application's path to its data.
const (
	ClientsRefused     = "ClientsRefused"
	WritesRefused      = "WritesRefused"
	EndpointDown       = "EndpointDown"
	PrimaryUnreachable = "PrimaryUnreachable"
	CertificateInvalid = "CertificateInvalid"
	NoLogin            = "NoLogin"
	ConnectionsFailing = "ConnectionsFailing"
	RepliesDropped     = "RepliesDropped"
	ClientsWaiting     = "ClientsWaiting"
)

// Risks that applications do not notice yet.
const (
	VotersShareZone  = "VotersShareZone"
	ClockSkew        = "ClockSkew"
	HeartbeatFailing = "HeartbeatFailing"
	SnapshotStuck    = "SnapshotStuck"
	RollbackEnding   = "RollbackEnding"
	DiskSlow         = "DiskSlow"
	WebhookFailing   = "WebhookFailing"
)

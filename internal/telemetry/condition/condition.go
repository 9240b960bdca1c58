// Package condition lists the codes of health conditions. Alerts and scripts rely on them, so they never change.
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
	NoControlPlane     = "NoControlPlane"
	ControlPlaneHalted = "ControlPlaneHalted"
	EtcdMembersDiffer  = "EtcdMembersDiffer"
	DiskSpace          = "DiskSpace"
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
	MemoryDiffers       = "MemoryDiffers"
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
	CertificateExpiring = "CertificateExpiring"
	ReportMissing       = "ReportMissing"
)

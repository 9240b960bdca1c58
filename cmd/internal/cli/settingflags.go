package cli

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/internal/config"
)

// addSettingFlag adds the flag of a setting, and stores its default in the setting's field. The type of the field
// decides the type of the flag. A string is not validated here but by the node.
func addSettingFlag(set *pflag.FlagSet, s *config.Setting, fields config.Fields) {
	fields.SetDefault(s)
	help := s.Help
	if s.DefaultNote != "" {
		help += " (default: " + s.DefaultNote + ")"
	}
	switch p := fields[s.Name].(type) {
	case *string:
		set.StringVar(p, s.Name, *p, help)
	case *[]string:
		set.StringSliceVar(p, s.Name, *p, help)
	case *bool:
		set.BoolVar(p, s.Name, *p, help)
	case *int:
		set.IntVar(p, s.Name, *p, help)
	case *byteSize:
		set.Var(p, s.Name, help)
	case *int64:
		if s.Kind.Type == config.TypeSize {
			set.Var((*byteSize)(p), s.Name, help)
		} else {
			set.Int64Var(p, s.Name, *p, help)
		}
	case *time.Duration:
		if s.Kind.Type == config.TypeRetention {
			set.Var((*retentionValue)(p), s.Name, help)
		} else {
			set.DurationVar(p, s.Name, *p, help)
		}
	default:
		panic(fmt.Sprintf("the flag --%s has no field, or one of the unsupported type %T", s.Name, p))
	}
}

// settingOf returns the node setting that a flag of any command stands for, or nil.
func settingOf(f *pflag.Flag) *config.Setting {
	if s := config.Lookup(f.Name); s != nil && s.In(config.Node) {
		return s
	}
	return nil
}

// isTextOf reports whether f is a string flag for a node setting of type t.
func isTextOf(f *pflag.Flag, t config.Type) bool {
	s := settingOf(f)
	return s != nil && s.Kind.Type == t && f.Value.Type() == "string"
}

// The following settings are used by the command itself, before it builds a node.Config.

func (c *connection) fields() config.Fields {
	return config.Fields{
		"cluster": &c.cluster, "etcd": &c.etcd, "etcd-ca": &c.etcdCA, "etcd-cert": &c.etcdCert, "etcd-key": &c.etcdKey,
		"store": &c.store, "store-endpoint": &c.endpoint, "store-path-style": &c.pathStyle, "store-ca": &c.storeCA,
		"store-encryption": &c.encryption, "store-kms-key": &c.kmsKey, "region": &c.region,
	}
}

func (o *encryptionOptions) fields() config.Fields {
	return config.Fields{"encryption-key": &o.specs, "encrypt-snapshots": &o.snapshots}
}

func (o *tlsOptions) fields() config.Fields {
	return config.Fields{
		"tls-port": &o.port, "announce-tls": &o.announce, "tls-cert-file": &o.files.CertFile, "tls-key-file": &o.files.KeyFile,
		"tls-ca-cert-file": &o.files.CACertFile, "tls-auth-clients": &o.files.AuthClients,
		"tls-protocols": &o.files.Protocols, "tls-ciphers": &o.files.Ciphers,
	}
}

func (o *snapshotOptions) fields() config.Fields {
	return config.Fields{
		"auto-aof-rewrite-percentage": &o.percentage, "auto-aof-rewrite-min-size": &o.minLog, "snapshot-age": &o.age,
		"snapshot-segments": &o.segments, "snapshot-replay-time": &o.replayTime, "keep-snapshots": &o.keep, retentionFlag: &o.retention.For, retentionSizeFlag: &o.retention.MaxBytes,
	}
}

func (o *auditOptions) fields() config.Fields {
	return config.Fields{"audit-log": &o.file, "audit-store": &o.store, "audit-lock-days": &o.lockDays}
}

func (o *metricsOptions) fields() config.Fields {
	return config.Fields{"metrics-listen": &o.listen, "metrics-token-file": &o.tokenFile, "metrics-open": &o.open}
}

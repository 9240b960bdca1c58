package operator

// Commands classifies every command of the redoubt program. A test of package cli compares it with the command tree.
var Commands = struct {
	// Changing lists commands by the action that runs them. A step fails if its action leaves one out.
	Changing map[string][]string
	// Exempt gives the reason why no action runs a changing command.
	Exempt map[string]string
	// ReadOnly commands change nothing in an installation.
	ReadOnly []string
}{
	Changing: map[string][]string{
		"failover":     {"failover", "repair"},
		"backups":      {"snapshot update", "snapshot delete"},
		"clean-up":     {"snapshot create", "snapshot copy", "snapshot gc", "snapshot rm"},
		"logins":       {"user create", "user update", "user delete", "acl create", "acl update", "acl delete", "token create", "token revoke", "control admit", "issuer create", "issuer update", "issuer delete"},
		"parameters":   {"parameter-group create", "parameter-group update", "parameter-group delete", "cluster update"},
		"rotate":       {"wal rotate-key", "cluster rotate-ca", "server renew"},
		"settings":     {"server set", "server apply", "cluster restart"},
		"secrets":      {"server token revoke", "server rotate ca", "server rotate tokens", "server rotate master-key"},
		"undo":         {"restore"},
		"undelete":     {"cluster delete"},
		"reshard":      {"cluster create", "reshard"},
		"import":       {"import", "export"},
		"wrong-target": {"snapshot import", "standby create", "mirror", "upgrade finalize", "upgrade rollback"},
		"etcds":        {"etcd add", "etcd drain", "etcd undrain", "etcd remove"},
		"restart":      {"server restart"},
		"drain":        {"host drain", "host undrain"},
		"last-node":    {"server drain", "server undrain"},
		"replace":      {"server", "server remove", "server token"},
		"lose-etcd":    {"recover"},
		"switchover":   {"switchover"},
		"promotion":    {"promote"},
		"drill-copy":   {"standby drill"},
		"drill":        {"standby detach"},
	},
	Exempt: map[string]string{
		"agent":               startedByServer,
		"control":             startedByServer,
		"node":                startedByServer,
		"relay":               startedByServer,
		"server check-bucket": startedByServer,
		"server check-start":  startedByServer,
		"server etcd":         startedByServer,
		"server upgrade":      "it needs a second version, which TestRollingUpgradeFromPrevious has",
		"snapshot automatic":  "only a node starts it",
		"restore-job":         "the control plane starts it in the action undo",
		"dev":                 "it has its own etcd and bucket",
		"dev-node":            "only redoubt dev starts it",
	},
	ReadOnly: []string{
		"changes", "doctor", "health", "history", "settings", "status", "verify", "version", "server env", "server ls", "server test-webhook", "server token ls", "etcd ls", "standby status", "store check",
		"snapshot decrypt", "snapshot ls", "snapshot show", "snapshot verify", "wal cat", "wal ls", "wal verify",
		"cluster ls", "cluster show", "cluster connection",
		"acl ls", "acl show", "user ls", "user show", "issuer ls", "issuer show", "parameter-group ls", "parameter-group show", "token ls",
		"host ls", "host show", "event ls", "operation ls", "operation wait",
	},
}

const startedByServer = "every redoubt server of the campaign starts it"

package doctor

import (
	"fmt"
	"strings"
)

// judgeEncryption warns of nodes that encrypt the log but not snapshots. Any node may take the
// next automatic snapshot, so one such node is enough.
func (s Shard) judgeEncryption(r *Report) {
	var plain []string
	do := "Set --encrypt-snapshots on all nodes."
	for _, n := range s.Nodes {
		if n.Encryption.MasterKey == "" || n.Encryption.Snapshots {
			continue
		}
		plain = append(plain, n.ID)
		if n.Info["snapshots_by"] == "control plane" {
			do = "Run `redoubt cluster update NAME --encrypt-snapshots`, or set encrypt_snapshots in Terraform."
		}
	}
	if len(plain) == 0 {
		return
	}
	r.Add(Warning, AreaSnapshots,
		fmt.Sprintf("automatic snapshots of shard %d are stored in plain text: --encryption-key encrypts only the log, and --encrypt-snapshots is off on %s", s.Number, strings.Join(plain, ", ")),
		do+" Existing snapshots stay in plain text until they are removed.")
}

package controlcmd

import (
	"log/slog"
	"net/netip"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/token"
)

// accessOptions are the flags of `redoubt control` that make an api.Access.
type accessOptions struct {
	api.Access // whole after check and open

	audit    auditlog.Options
	proxies  []string
	oidcFile string

	finalSnapshots bool
}

func (o *accessOptions) addFlags(set *pflag.FlagSet) {
	set.StringVar(&o.DefaultKMSKeyARN, "default-kms-key-arn", "", "kms_key_arn for new clusters that do not set one (default: --encryption-key in a new installation, and otherwise none)")
	set.IntVar(&o.DefaultsVersion, "defaults-version", 0, "defaults_version for new clusters that neither set nor inherit one; a new installation gives 2 instead (default 1)")
	set.BoolVar(&o.finalSnapshots, "final-snapshots", true, "keep a final snapshot of a deleted cluster for 7 days, unless the request names or skips one")
	set.StringVar(&o.oidcFile, "oidc-file", "", "YAML file with the OpenID Connect identities that may use the API")
	set.StringSliceVar(&o.proxies, "trusted-proxies", nil, "addresses or networks of HTTP proxies whose X-Forwarded-For header is trusted, such as 10.0.0.0/24")
	o.ChangesMemory = api.DefaultChangesMemory
	set.Var(&o.ChangesMemory, "changes-memory", "memory budget for API change streams that include values, deltas or a snapshot; each stream counts for the keys that it holds")
	o.audit.AddFlags(set)
}

func (o *accessOptions) check(cmd *cobra.Command) (err error) {
	if o.ChangesMemory == 0 {
		return usage.Errorf(cmd, "--changes-memory cannot be 0: use 1 to reject all streams that include values or a snapshot")
	}
	if err := spec.CheckKMSKey(o.DefaultKMSKeyARN); err != nil && o.DefaultKMSKeyARN != "" {
		return usage.Errorf(cmd, "--default-kms-key-arn %w", err)
	}
	if o.DefaultsVersion < 0 || o.DefaultsVersion > spec.NewestDefaults {
		return usage.Errorf(cmd, "--defaults-version must be between %d and %d, not %d", spec.DefaultsV1, spec.NewestDefaults, o.DefaultsVersion)
	}
	o.NoFinalSnapshots = !o.finalSnapshots
	for _, text := range o.proxies {
		text = strings.TrimSpace(text)
		network, err := netip.ParsePrefix(text)
		if one, notOne := netip.ParseAddr(text); notOne == nil {
			network, err = one.Prefix(one.BitLen())
		}
		if err != nil {
			return usage.Errorf(cmd, "--trusted-proxies: %q is neither an address nor a network such as 10.0.0.0/24", text)
		}
		o.TrustedProxies = append(o.TrustedProxies, network)
	}
	if o.oidcFile != "" {
		if o.Identities, err = token.ReadIdentities(o.oidcFile); err != nil {
			return usage.Errorf(cmd, "--oidc-file: %w", err)
		}
	}
	return nil
}

// open starts the audit log, which the caller closes.
func (o *accessOptions) open(cmd *cobra.Command, conn *connect.Options, id string, log *slog.Logger, registry prometheus.Registerer) (err error) {
	o.Audit, err = o.audit.Open(cmd, conn, "control "+id, log, registry)
	return err
}

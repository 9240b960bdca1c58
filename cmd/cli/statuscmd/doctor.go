package statuscmd

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/nodeconn"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/health/doctor"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// doctorOptions are the flags of `redoubt doctor`.
type doctorOptions struct {
	doctor.Options
	strict           bool
	access           nodeconn.Access
	headLimit        bytesize.Size
	certFile, caFile string // of a node
	keyCopies        []string
}

// NewDoctor returns `redoubt doctor`.
func NewDoctor() *cobra.Command {
	cmd := &cobra.Command{
		Use: "doctor", Short: "Diagnose etcd, object storage, nodes and the log, and suggest fixes",
		Long: `Checks etcd (members, version, settings, quota, use by other programs), object storage,
the nodes and their limits, the log's checksum chain, snapshot age, disks, clocks and
certificates. Each problem is reported with a suggested fix. The command changes no
data, continues when a component is down, and works before the first node has started.

In a sharded cluster it also checks slot coverage, the placement of primaries, balance,
hot slots, moves, and every etcd cluster that holds a shard. Those checks cover all
shards, even with --shard.

On a server it needs no flags: it reports the conditions that "redoubt status" shows, and
checks every machine and cluster. Otherwise, run it on a node's machine, with that node's
configuration and credentials.

Exit codes: 0 no problems; 1 failure; 2 invalid usage or configuration; 3 a problem was
found or, with --strict, a warning.`,
		Example: "  redoubt doctor\n  redoubt doctor --config /etc/redoubt/node.yaml --quick --json",
		Args:    usage.NoArgs,
	}
	o := doctorOptions{headLimit: etcdfence.DefaultHeadLimit}
	asJSON, set := output.AddJSONFlag(cmd), cmd.Flags()
	set.BoolVar(&o.Quick, "quick", false, "only check that no log segment is missing, without reading them")
	set.BoolVar(&o.strict, "strict", false, "also exit with 3 on warnings")
	set.DurationVar(&o.MaxSnapshotAge, "max-snapshot-age", condition.MaxBackupAge, "warn if the newest snapshot is older than this")
	set.StringVar(&o.EtcdDir, "etcd-data-dir", "", "data directory of a local etcd member, to check its free space")
	set.Var(&o.headLimit, "head-limit", "the nodes' --head-limit, used if no primary reports it")
	set.DurationVar(&o.LeaseTTL, "lease-ttl", etcdfence.DefaultLeaseTTL, "the nodes' --lease-ttl")
	set.StringVar(&o.certFile, "tls-cert-file", "", "a node's certificate file, to check its validity period")
	set.StringVar(&o.caFile, "tls-ca-cert-file", "", "a node's CA file, to check its validity period")
	set.StringArrayVar(&o.keyCopies, "key-copy", nil, "a copy of a master key's file, to check that it has the keys in use; repeat it for several files")
	addSample(cmd, &o.Sample)
	o.access.AddFlags(cmd)
	t := target.AddFlags(cmd)
	t.OrInstallation = true
	t.Sources.Names = append(t.Sources.Names, "requirepass", "head-limit", "lease-ttl", "tls-cert-file", "tls-ca-cert-file")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		copies, err := readKeyCopies(o.keyCopies, t.Encryption.Specs)
		if err != nil {
			return usage.Errorf(cmd, "--key-copy: %w", err)
		}
		o.MasterKeys = health.MasterKeys{InUse: t.Master.IDs(), Copies: copies}

		findings, err := o.examine(cmd, t)
		if err != nil {
			return err
		}
		r := doctorReport{Cluster: t.Conn.Cluster, Findings: findings}
		r.OK = r.Findings.Count(doctor.Problem) == 0 && (!o.strict || r.Findings.Count(doctor.Warning) == 0)
		if *asJSON {
			err = output.JSON(cmd.OutOrStdout(), r)
		} else {
			err = r.print(cmd.OutOrStdout())
		}
		if err == nil && !r.OK {
			return exit.ErrUnhealthy
		}
		return err
	}
	return cmd
}

// readKeyCopies returns the IDs of the keys in some files. It refuses the file of a key in use, which is no copy.
func readKeyCopies(paths, inUse []string) (ids []string, err error) {
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		for _, spec := range inUse {
			own, _ := masterkey.Path(spec)
			ownInfo, err := os.Stat(own)
			if err == nil && os.SameFile(info, ownInfo) {
				return nil, fmt.Errorf("%s is the key's own file: name a copy that you keep elsewhere", path)
			}
		}

		keys, err := masterkey.Open([]string{"file:" + path})
		if err != nil {
			return nil, err
		}
		ids = append(ids, keys.IDs()...)
	}
	return ids, nil
}

// doctorReport is what `redoubt doctor` prints.
type doctorReport struct {
	Cluster  string        `json:"cluster"`
	OK       bool          `json:"ok"`
	Findings doctor.Report `json:"findings"`
}

func (r doctorReport) print(w io.Writer) error {
	for _, f := range r.Findings {
		if f.Cluster != "" && r.Cluster == "" {
			f.Text = f.Cluster + ": " + f.Text
		}
		fmt.Fprintf(w, "%-9s  %-12s  %s\n", f.Level, f.Area, printable.Line(f.Text))
		if f.Do != "" {
			fmt.Fprintf(w, "%24s %s\n", "->", printable.Line(f.Do))
		}
		if f.Level == doctor.Warning || f.Level == doctor.Problem {
			fmt.Fprintf(w, "%24s Runbook: %s\n", "", f.Runbook)
		}
	}
	count, title := r.Findings.Count, "Cluster "+r.Cluster
	if r.Cluster == "" {
		title = "Installation"
	}
	_, err := fmt.Fprintf(w, "\n%s: %s, %s, %d unchecked.\n", title,
		output.Plural(count(doctor.Problem), "problem", "problems"), output.Plural(count(doctor.Warning), "warning", "warnings"), count(doctor.Unchecked))
	return err
}

// examine opens the target's clients and runs the checks. A client that cannot be opened is a finding.
func (o *doctorOptions) examine(cmd *cobra.Command, t *target.Target) (report doctor.Report, err error) {
	newProgress := output.NewLoggedProgress
	if asJSON, _ := cmd.Flags().GetBool("json"); asJSON {
		newProgress = output.NewProgress
	}
	ctx, p := cmd.Context(), newProgress(cmd.ErrOrStderr(), "connecting")
	s, conn := &target.Session{Target: t}, &t.Conn
	subject := doctor.Target{
		EtcdURLs: conn.EtcdURLs(), EtcdTLS: conn.EtcdTLS(), EtcdHint: conn.PlaintextHint,
		PlainEtcd: func(urls []string) []string { return connect.RemotePlaintext(urls, connect.LocalAddresses()) },
		StoreURL:  conn.Store, StoreEndpoint: conn.Endpoint,
		DialNode: func(n etcdfence.NodeInfo) (*redis.Client, error) { return o.dialNode(s, n) },
	}
	s.Etcd, subject.EtcdErr = conn.DialEtcd(ctx)
	if s.Store, subject.StoreErr = conn.OpenStore(ctx, t.Log, nil); subject.StoreErr == nil {
		s.Keys = keyring.New(s.MasterOf(ctx, conn.Cluster), s.Store, conn.Cluster)
	}
	subject.Cluster = s.Cluster()

	o.Shards, o.HeadLimit, o.TempDir = t.Select(target.AllUnlessSet), int64(o.headLimit), os.TempDir()
	if t.DevPID != 0 {
		o.DevDir = t.Dir
	}
	o.CertificateFiles = []doctor.CertificateFile{
		{Setting: "--etcd-ca", Path: conn.EtcdCA, Authorities: true},
		{Setting: "--etcd-cert", Path: conn.EtcdCert},
		{Setting: "--store-ca", Path: conn.StoreCA, Authorities: true},
		{Setting: "--tls-ca-cert-file", Path: o.caFile, Authorities: true},
		{Setting: "--tls-cert-file", Path: o.certFile},
	}
	o.Progress = func(step string) { p.Set("%s", step) }
	if t.OnServer {
		report, err = o.examineInstallation(ctx, s, subject)
	} else {
		report, err = doctor.Examine(ctx, subject, o.Options)
	}
	if p.Done(); !t.NoCluster {
		s.NoteScope(cmd, target.AllUnlessSet)
	}
	return report, errors.Join(err, s.Close())
}

func (o *doctorOptions) dialNode(s *target.Session, n etcdfence.NodeInfo) (*redis.Client, error) {
	access := o.access
	access.Node = n.ID
	addr, overTLS, err := access.Choose([]etcdfence.NodeInfo{n})
	if err != nil {
		return nil, err
	}
	return access.Connect(s, addr, overTLS), nil
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/doctor"
	"github.com/redoubtdb/redoubt/internal/base/printable"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
)

// errUnwell: `redoubt doctor` found something that has to be done.
var errUnwell = errors.New("the cluster needs attention")

// doctorOptions are the flags of `redoubt doctor`.
type doctorOptions struct {
	doctor.Options
	strict           bool
	access           nodeAccess
	headLimit        byteSize
	certFile, caFile string // of a node
}

func newDoctor() *cobra.Command {
	cmd := &cobra.Command{
		Use: "doctor", Short: "Diagnose etcd, object storage, nodes and the log, and suggest fixes",
		Long: `Checks etcd (members, version, settings, quota, use by other programs), object storage,
the nodes and their limits, the log's checksum chain, snapshot age, disks, clocks and
certificates. Each problem is reported with a suggested fix. The command changes no
data, continues when a component is down, and works before the first node has started.

In a sharded cluster it also checks slot coverage, the placement of primaries, balance,
hot slots, moves, and every etcd cluster that holds a shard. Those checks cover all
shards, even with --shard.

Run it on a node's machine, with that node's configuration and credentials.

Exit codes: 0 no problems; 1 failure; 2 invalid usage or configuration; 3 a problem was
found or, with --strict, a warning.`,
		Example: "  redoubt doctor\n  redoubt doctor --config /etc/redoubt/node.yaml --quick --json",
		Args:    noArgs,
	}
	o := doctorOptions{headLimit: etcdfence.DefaultHeadLimit}
	asJSON, set := addJSON(cmd), cmd.Flags()
	set.BoolVar(&o.Quick, "quick", false, "only check that no log segment is missing, without reading them")
	set.BoolVar(&o.strict, "strict", false, "also exit with 3 on warnings")
	set.DurationVar(&o.MaxSnapshotAge, "max-snapshot-age", 48*time.Hour, "warn if the newest snapshot is older than this")
	set.StringVar(&o.EtcdDir, "etcd-data-dir", "", "data directory of a local etcd member, to check its free space")
	set.Var(&o.headLimit, "head-limit", "the nodes' --head-limit, used if no primary reports it")
	set.DurationVar(&o.LeaseTTL, "lease-ttl", etcdfence.DefaultLeaseTTL, "the nodes' --lease-ttl")
	set.StringVar(&o.certFile, "tls-cert-file", "", "a node's certificate file, to check its validity period")
	set.StringVar(&o.caFile, "tls-ca-cert-file", "", "a node's CA file, to check its validity period")
	addSample(cmd, &o.Sample)
	o.access.addFlags(cmd)
	t := addTarget(cmd)
	t.sources.flags = append(t.sources.flags, "requirepass", "head-limit", "lease-ttl", "tls-cert-file", "tls-ca-cert-file")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		p := newProgress(cmd.ErrOrStderr(), "connecting")
		findings, err := o.examine(cmd.Context(), t, p)
		p.done()
		if err != nil {
			return err
		}
		r := doctorReport{Cluster: t.conn.cluster, Findings: findings}
		r.OK = r.Findings.Count(doctor.Problem) == 0 && (!o.strict || r.Findings.Count(doctor.Warning) == 0)
		if *asJSON {
			err = printJSON(cmd.OutOrStdout(), r)
		} else {
			err = r.print(cmd.OutOrStdout())
		}
		if err == nil && !r.OK {
			return errUnwell
		}
		return err
	}
	return cmd
}

// doctorReport is what `redoubt doctor` prints.
type doctorReport struct {
	Cluster  string        `json:"cluster"`
	OK       bool          `json:"ok"`
	Findings doctor.Report `json:"findings"`
}

func (r doctorReport) print(w io.Writer) error {
	for _, f := range r.Findings {
		fmt.Fprintf(w, "%-9s  %-12s  %s\n", f.Level, f.Area, printable.Line(f.Text))
		if f.Do != "" {
			fmt.Fprintf(w, "%24s %s\n", "->", printable.Line(f.Do))
		}
	}
	count := r.Findings.Count
	_, err := fmt.Fprintf(w, "\nCluster %s: %s, %s, %d unchecked.\n", r.Cluster,
		plural(count(doctor.Problem), "problem", "problems"), plural(count(doctor.Warning), "warning", "warnings"), count(doctor.Unchecked))
	return err
}

// examine opens the target's clients and runs the checks. A client that cannot be opened is a finding.
func (o *doctorOptions) examine(ctx context.Context, t *target, p *progress) (doctor.Report, error) {
	s, conn := &session{target: t}, &t.conn
	target := doctor.Target{
		EtcdURLs: conn.etcd, EtcdTLS: conn.etcdTLS(), EtcdHint: conn.plainHint,
		PlainEtcd: func(urls []string) []string { return plainElsewhere(urls, ownAddresses()) },
		StoreURL:  conn.store, StoreEndpoint: conn.endpoint,
		DialNode: func(n etcdfence.NodeInfo) (*redis.Client, error) { return o.dialNode(s, n) },
	}
	s.etcd, target.EtcdErr = conn.dialEtcd(ctx)
	if s.store, target.StoreErr = conn.openStore(ctx, t.log, nil); target.StoreErr == nil {
		s.keys = keyring.New(t.master, s.store, conn.cluster)
	}
	target.Cluster = s.cluster()

	o.Shards, o.HeadLimit, o.TempDir = t.selection(), int64(o.headLimit), os.TempDir()
	if t.devPID != 0 {
		o.DevDir = t.dir
	}
	o.CertificateFiles = []doctor.CertificateFile{
		{Setting: "--etcd-ca", Path: conn.etcdCA, Authorities: true},
		{Setting: "--etcd-cert", Path: conn.etcdCert},
		{Setting: "--store-ca", Path: conn.storeCA, Authorities: true},
		{Setting: "--tls-ca-cert-file", Path: o.caFile, Authorities: true},
		{Setting: "--tls-cert-file", Path: o.certFile},
	}
	o.Progress = func(step string) { p.set("%s", step) }
	report, err := doctor.Examine(ctx, target, o.Options)
	return report, errors.Join(err, s.close())
}

func (o *doctorOptions) dialNode(s *session, n etcdfence.NodeInfo) (*redis.Client, error) {
	access := o.access
	access.node = n.ID
	addr, overTLS, err := access.among([]etcdfence.NodeInfo{n})
	if err != nil {
		return nil, err
	}
	return access.connect(s, addr, overTLS), nil
}

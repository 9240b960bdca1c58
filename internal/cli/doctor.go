package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/doctor"
	"github.com/redoubtdb/redoubt/internal/base/printable"
)

// errUnwell: `redoubt doctor` found something that has to be done.
var errUnwell = errors.New("the cluster needs attention")

// doctorWaits is how long one part may take to answer before the examination goes on without it.
const doctorWaits = 10 * time.Second

// doctorOptions are the flags of `redoubt doctor`.
type doctorOptions struct {
	quick, strict  bool
	maxSnapshotAge time.Duration
	etcdDir        string
	access         nodeAccess

	// As a node has them.
	headLimit        byteSize
	leaseTTL         time.Duration
	certFile, caFile string
}

func newDoctor() *cobra.Command {
	cmd := &cobra.Command{
		Use: "doctor", Short: "Diagnose etcd, object storage, nodes and the log, and suggest fixes",
		Long: `Checks etcd (members, version, settings, quota, use by other programs), object storage,
the nodes and their limits, the log's checksum chain, snapshot age, disks, clocks and
certificates. Each problem is reported with a suggested fix. The command changes no
data, continues when a component is down, and works before the first node has started.

Run it on a node's machine, with that node's configuration and credentials.

Exit codes: 0 no problems; 1 failure; 2 invalid usage or configuration; 3 a problem was
found or, with --strict, a warning.`,
		Example: "  redoubt doctor\n  redoubt doctor --config /etc/redoubt/node.yaml --quick --json",
		Args:    noArgs,
	}
	o := doctorOptions{headLimit: etcdfence.DefaultHeadLimit}
	asJSON, set := addJSON(cmd), cmd.Flags()
	set.BoolVar(&o.quick, "quick", false, "only check that no log segment is missing, without reading them")
	set.BoolVar(&o.strict, "strict", false, "also exit with 3 on warnings")
	set.DurationVar(&o.maxSnapshotAge, "max-snapshot-age", 48*time.Hour, "warn if the newest snapshot is older than this")
	set.StringVar(&o.etcdDir, "etcd-data-dir", "", "data directory of a local etcd member, to check its free space")
	set.Var(&o.headLimit, "head-limit", "the nodes' --head-limit, used if no primary reports it")
	set.DurationVar(&o.leaseTTL, "lease-ttl", etcdfence.DefaultLeaseTTL, "the nodes' --lease-ttl")
	set.StringVar(&o.certFile, "tls-cert-file", "", "a node's certificate file, to check its validity period")
	set.StringVar(&o.caFile, "tls-ca-cert-file", "", "a node's CA file, to check its validity period")
	o.access.addFlags(cmd)
	t := addTarget(cmd)
	t.sources.flags = append(t.sources.flags, "requirepass", "head-limit", "lease-ttl", "tls-cert-file", "tls-ca-cert-file")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		e := &examination{doctorOptions: o, s: &session{target: t}, progress: newProgress(cmd.ErrOrStderr(), "checking etcd")}
		e.run(cmd.Context())
		e.progress.done()
		if err := errors.Join(cmd.Context().Err(), e.s.close()); err != nil {
			return err
		}
		r := doctorReport{Cluster: t.conn.cluster, Findings: e.report.Sorted()}
		r.OK = r.Findings.Count(doctor.Problem) == 0 && (!o.strict || r.Findings.Count(doctor.Warning) == 0)
		var err error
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

// examination gathers the facts that package doctor judges.
type examination struct {
	doctorOptions
	s        *session // its store is nil if that cannot be used
	progress *progress
	report   doctor.Report
	clocks   doctor.Clocks
	dataset  int64 // bytes of the largest node
}

func (e *examination) run(ctx context.Context) {
	etcd := e.lookAtEtcd(ctx)
	e.progress.set("checking object storage")
	e.lookAtStore(ctx).Judge(&e.report)
	if etcd.Err == nil {
		etcd.HeadLimit, etcd.Err = e.examineShards(ctx)
	}
	etcd.Judge(&e.report)
	if etcd.Err != nil {
		e.report.Add(doctor.Unchecked, doctor.AreaNodes, "nodes, limits, log and snapshots", "Run doctor again when etcd is available.")
	}
	e.clocks.Judge(&e.report)
	e.examineCertificateFiles()

	const etcdLogFiles = 1 << 30 // beside its database
	e.examineDisk(os.TempDir(), "temporary snapshot files", e.dataset)
	if e.etcdDir != "" {
		e.examineDisk(e.etcdDir, "etcd", max(0, etcd.Space.Quota-etcd.Space.Size)+etcdLogFiles)
	}
	if etcd.Embedded {
		e.examineDisk(e.s.dir, "redoubt dev", e.dataset+etcdLogFiles)
	}
}

func (e *examination) examineDisk(path, purpose string, need int64) {
	var fs unix.Statfs_t
	err := unix.Statfs(path, &fs)
	doctor.Disk{Path: path, For: purpose, Err: err, Free: int64(fs.Bavail) * int64(fs.Bsize), Need: need}.Judge(&e.report)
}

// briefly bounds the wait for one part.
func briefly(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, doctorWaits, fmt.Errorf("no answer within %v", doctorWaits))
}

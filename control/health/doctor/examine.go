package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// componentTimeout is how long Examine waits for one component before it continues without it.
const componentTimeout = 10 * time.Second

// Target is the deployment to examine. Its clients stay the caller's to close.
type Target struct {
	admin.Cluster
	// EtcdErr and StoreErr say why the caller could not open Cluster.Etcd or Cluster.Store.
	// They become findings, and the other checks still run.
	EtcdErr, StoreErr error

	EtcdURLs []string        // of the members, each of which is checked
	EtcdTLS  tlsfiles.Client // for reading the members' metrics and command lines
	// PlainEtcd, if set, returns those of some URLs that cross a network without TLS.
	PlainEtcd func([]string) []string
	// EtcdHint, if set, returns text to append to the error when no quorum answers.
	EtcdHint func(context.Context) string

	StoreURL      string // names the store in the finding on StoreErr
	StoreEndpoint string // if it is an https:// URL, its certificate is checked

	// DialNode returns a new client for a node; Examine closes it. It is required, and is called concurrently.
	DialNode func(etcdfence.NodeInfo) (*redis.Client, error)

	// Servers is nil unless the deployment is an installation of `redoubt server`.
	Servers Servers
}

// Options say what to examine and what to expect.
type Options struct {
	Shards         clusterlog.Selection
	Quick          bool          // check that no segment is missing, but do not read the log
	MaxSnapshotAge time.Duration // warn above it
	HeadLimit      int64         // the nodes' setting, used if no primary reports one
	LeaseTTL       time.Duration // the nodes' setting
	Sample         time.Duration // how long to count the commands of a sharded cluster; 0: not at all

	// Directories on this machine whose free space is checked; an empty one is skipped.
	TempDir string // for snapshot files
	EtcdDir string // of an etcd member
	DevDir  string // of a redoubt dev, whose embedded etcd is held to lower standards

	CertificateFiles []CertificateFile
	// MasterKeys are the caller's own keys and their copies. The examination adds the nodes' keys.
	MasterKeys health.MasterKeys
	// Progress, if set, is told which step is running.
	Progress func(step string)
}

// CertificateFile is a PEM file whose validity period is checked.
type CertificateFile struct {
	Setting     string // names it in findings, such as "--etcd-ca"
	Path        string // if empty, nothing is checked
	Authorities bool   // see health.Certificate
}

// Examine checks a deployment and returns its findings, sorted by area. A component that fails
// is a finding; the only error is that of ctx. It changes no data: its only writes are etcd leases
// without keys, conditional puts that object storage is expected to reject, and
// a temporary registration as an observer.
func Examine(ctx context.Context, t Target, o Options) (Report, error) {
	e := newExamination(t, o)
	e.step("checking etcd")
	etcd := e.lookAtMainEtcd(ctx)
	e.examineStore(ctx)
	var facts health.Facts
	if etcd.Err == nil {
		facts = health.Manager(ctx, t.Etcd, t.Name)
		etcd.Err = e.examineCluster(ctx, t.Cluster, facts.Cluster(t.Name))
	}
	report, err := e.finish(ctx, facts, etcd)
	for i := range report {
		report[i].Cluster = ""
	}
	return report, err
}

// examination is the state of one Examine.
type examination struct {
	Options
	target   Target // its StoreErr is also set if the store is unavailable
	shared   *health.Examination
	found    *health.Examination // that of the current cluster, or else shared
	observed time.Time           // when the nodes' reports were read
	dataset  int64               // bytes of the largest node
	// spareStore is set in a quick examination of a slow bucket. It omits the checks that take many requests.
	spareStore bool
	// headLimits are summed over the examined shards, by the name of their etcd.
	headLimits map[string]int64
}

func newExamination(t Target, o Options) *examination {
	shared := &health.Examination{MasterKeys: o.MasterKeys}
	return &examination{Options: o, target: t, shared: shared, found: shared, headLimits: map[string]int64{}}
}

// finish examines what depends on the size of all clusters, and returns the report.
func (e *examination) finish(ctx context.Context, facts health.Facts, etcd health.Etcd) (Report, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if etcd.Err != nil {
		e.skip(condition.AreaNodes, "nodes, limits, log and snapshots", "Run doctor again when etcd is available.")
	}
	etcd.HeadLimit = e.headLimits[etcdset.Main]
	e.shared.Etcds = append(e.shared.Etcds, etcd)
	e.examineThisMachine(etcd)
	// Reading the logs can take minutes, which must not count towards the age of a report.
	facts.Now, facts.Examination = cmp.Or(facts.Now, e.observed, time.Now()), e.shared
	return reportOf(health.Explain(facts)), nil
}

// skip notes what could not be examined.
func (e *examination) skip(area condition.Area, what, do string) {
	e.found.Gaps = append(e.found.Gaps, health.Gap{Area: area, What: what, Do: do})
}

func (e *examination) examineThisMachine(etcd health.Etcd) {
	e.examineCertificateFiles()

	const etcdLogFiles = 1 << 30                                      // in addition to its database
	e.examineDisk(e.TempDir, "temporary snapshot files", 2*e.dataset) // a snapshot, and the log since the previous one
	e.examineDisk(e.EtcdDir, "etcd", max(0, etcd.Space.Quota-etcd.Space.Size)+etcdLogFiles)
	e.examineDisk(e.DevDir, "redoubt dev", e.dataset+etcdLogFiles)
}

func (e *examination) step(format string, args ...any) {
	if e.Progress != nil {
		e.Progress(fmt.Sprintf(format, args...))
	}
}

// anyShard is the shard through which object storage as a whole is probed.
func (e *examination) anyShard() admin.Shard { return e.target.Shard(e.Shards.Shard) }

func (e *examination) examineDisk(path, purpose string, need int64) {
	if path == "" {
		return
	}
	var fs unix.Statfs_t
	err := unix.Statfs(path, &fs)
	d := health.Directory{Path: path, For: purpose, Err: err, Free: int64(fs.Bavail) * int64(fs.Bsize), Need: need}
	// A lack of permission says nothing, because the directory may belong to another user's service.
	if why := diskspace.Writable(path); errors.Is(why, unix.ENOTDIR) || errors.Is(why, unix.EROFS) {
		d.Unusable = why
	}
	e.shared.Directories = append(e.shared.Directories, d)
}

// briefly bounds the wait for one component.
func briefly(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, componentTimeout, fmt.Errorf("no answer within %v", componentTimeout))
}

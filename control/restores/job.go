package restores

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

const prefix = etcdkeys.ControlRestores

// job is the latest restore that was requested for a cluster.
type job struct {
	wire.Restore
	Cluster Cluster `json:"cluster"`
	// Begun: the cluster is known to have stored the restore.
	Begun bool `json:"begun,omitempty"`
	// Attempts counts those that have started since the last progress.
	Attempts int       `json:"attempts,omitempty"`
	Updated  time.Time `json:"updated"`

	// These replace the patterns of the Basis, and the examples of the SkippedKeys.
	EncryptedPatterns *encrypted `json:"encrypted_patterns,omitempty"`
	EncryptedSkipped  *encrypted `json:"encrypted_skipped,omitempty"`
}

// changeJob applies change to a cluster's job, which has no State if there is none, and stores the result if it
// differs. change may be called more than once. The write is subject to the conditions.
func (s *Service) changeJob(ctx context.Context, c Cluster, change func(*job) error, conditions ...clientv3.Cmp) (*job, error) {
	key := prefix + c.Name
	for {
		resp, err := s.Etcd.Txn(ctx).If(conditions...).Then(clientv3.OpGet(key)).Commit()
		if err == nil && !resp.Succeeded {
			return nil, errDeposed
		}
		j, revision := new(job), int64(0)
		if err == nil {
			for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
				revision, err = kv.ModRevision, json.Unmarshal(kv.Value, j)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("read the restore of %s: %w", c.Name, err)
		}
		if !j.Cluster.Created.Equal(c.Created) {
			j = new(job)
		}
		before := j.encode()
		if err := change(j); err != nil || bytes.Equal(before, j.encode()) {
			return j, err
		}
		j.Updated = time.Now().UTC()
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
		resp, err = s.Etcd.Txn(ctx).If(append([]clientv3.Cmp{unchanged}, conditions...)...).Then(clientv3.OpPut(key, string(j.encode()))).Commit()
		if err != nil {
			return nil, fmt.Errorf("store the restore of %s: %w", c.Name, err)
		}
		if resp.Succeeded {
			return j, nil
		}
	}
}

func (j *job) encode() []byte {
	b, _ := json.Marshal(j) // its times were read from JSON or a clock
	return b
}

// start makes j the running job of a plan. Starting the same plan again resumes it, or changes nothing.
func (j *job) start(c Cluster, by string, b storedBasis) error {
	same := j.State != "" && j.Basis.ID == b.ID
	switch {
	case same && j.Basis.Checksum != b.Checksum:
		return fmt.Errorf("%w: its ID is that of another plan", restore.ErrRequest)
	case same && j.State != wire.RestoreStopped:
		return nil
	case j.State.Active():
		return fmt.Errorf("%w: %s started it, and it is %s", restore.ErrUnfinished, j.User, j.State)
	case !same:
		*j = job{}
	}
	j.Basis, j.EncryptedPatterns = b.RestoreBasis, b.patterns
	j.Cluster, j.User, j.State, j.Problem, j.OutOfMemory, j.Attempts = c, by, wire.RestoreRunning, "", false, 0
	return nil
}

// latest combines a job with what the cluster has stored, which may be nil. The cluster has the exact counts, and knows
// the restores that did not use the API. The result is nil if there has been no restore.
func latest(j *job, stored *wire.Restore) *wire.Restore {
	switch {
	case j.State == "":
		return stored
	case stored == nil:
		return &j.Restore
	case stored.Basis.ID != j.Basis.ID:
		if j.State.Active() || stored.State != wire.RestoreStopped && j.Basis.Planned.After(stored.Basis.Planned) {
			return &j.Restore
		}
		return stored
	}
	both := *stored
	both.User, both.SkippedKeys = j.User, j.SkippedKeys
	if j.State.Active() || j.State == stored.State {
		both.State, both.Problem, both.OutOfMemory, both.Progress = j.State, j.Problem, j.OutOfMemory, j.Progress
	}
	return &both
}

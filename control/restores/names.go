package restores

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/restorewire"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// A job's patterns and skipped keys are names of keys. If the cluster's log is encrypted, so are they.

// hiddenPattern takes the place of encrypted patterns. Without any, the job would appear to select all keys.
const hiddenPattern = "(encrypted)"

// encrypted is a value in JSON, under the data key of a shard.
type encrypted struct {
	Shard int    `json:"shard"`
	Text  []byte `json:"text"`
}

func patternsPurpose(id string) string { return "patterns of restore " + id }
func skippedPurpose(id string) string  { return "skipped keys of restore " + id }

// encrypt returns nil if the cluster has no data key.
func (s *Service) encrypt(ctx context.Context, c Cluster, purpose string, value any) (*encrypted, error) {
	if len(c.MasterKeys) == 0 {
		return nil, nil
	}
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	objects, keys, err := s.Objects.Open(ctx, c.Name, c.MasterKeys)
	if err != nil {
		return nil, err
	}
	defer objects.Close()
	layout, err := clusterlog.Open(s.Etcd, objects, keys, c.Name, s.Logger).Layout(ctx)
	if err != nil {
		return nil, err
	}

	for _, shard := range layout.OrStandalone(0).Shards() {
		if shard.State == etcdfence.Removed {
			continue // its data key does not follow a new master key
		}
		ring := keys.Shard(shard.Number)
		if err := ring.Refresh(ctx); err != nil {
			return nil, err
		}
		if ring.Held().Generation > 0 {
			text, err = ring.Encrypt(purpose, text)
			return &encrypted{shard.Number, text}, err
		}
	}
	return nil, nil
}

func (s *Service) decrypt(ctx context.Context, c Cluster, purpose string, e *encrypted, value any) error {
	objects, keys, err := s.Objects.Open(ctx, c.Name, c.MasterKeys)
	if err != nil {
		return err
	}
	defer objects.Close()
	text, err := keys.Shard(e.Shard).Decrypt(ctx, purpose, e.Text)
	if err != nil {
		return fmt.Errorf("decrypt the %s: %w", purpose, err)
	}
	return json.Unmarshal(text, value)
}

// storedBasis is a basis as a job has it.
type storedBasis struct {
	wire.RestoreBasis
	patterns *encrypted // nil: they are in the basis
}

// hidePatterns returns a basis in the form in which it may be stored.
func (s *Service) hidePatterns(ctx context.Context, c Cluster, b wire.RestoreBasis) (none storedBasis, _ error) {
	if len(b.Request.Match) == 0 {
		return storedBasis{RestoreBasis: b}, nil
	}
	old, err := reconcile.TooOldToEncryptRestores(ctx, s.Etcd)
	if err != nil {
		return none, err
	}
	if len(old) > 0 {
		// One of them may have to run the job.
		return storedBasis{RestoreBasis: b}, nil
	}

	patterns, err := s.encrypt(ctx, c, patternsPurpose(b.ID), b.Request.Match)
	if err != nil {
		return none, fmt.Errorf("encrypt the restore's patterns: %w", err)
	}
	if patterns != nil {
		b.Request.Match = []string{hiddenPattern}
	}
	return storedBasis{b, patterns}, nil
}

// basisOf returns a job's basis with its patterns.
func (s *Service) basisOf(ctx context.Context, c Cluster, j *job) (wire.RestoreBasis, error) {
	b := j.Basis
	if j.EncryptedPatterns == nil {
		return b, nil
	}
	var patterns []string
	if err := s.decrypt(ctx, c, patternsPurpose(b.ID), j.EncryptedPatterns, &patterns); err != nil {
		return b, err
	}
	b.Request.Match = patterns
	return b, nil
}

// hideSkipped takes the examples out of a restore's skipped keys, unless they may be stored as they are.
func (s *Service) hideSkipped(ctx context.Context, c Cluster, id string, skipped *restore.Keys) *encrypted {
	if len(skipped.Examples) == 0 {
		return nil
	}
	examples, err := s.encrypt(ctx, c, skippedPurpose(id), restorewire.EncodeKeys(*skipped).Examples)
	if err != nil {
		// The outcome matters more than its examples.
		s.Logger.Warn("cannot encrypt the names of the keys that a restore has skipped", "cluster", c.Name, "err", err)
	}
	if err != nil || examples != nil {
		skipped.Examples = nil
	}
	return examples
}

// withNames adds what a job has encrypted to a restore. That stays hidden while the data key is out of reach, so that a
// restore can still be watched and canceled then.
func (s *Service) withNames(ctx context.Context, c Cluster, j *job, r wire.Restore) *wire.Restore {
	if r.Basis.ID != j.Basis.ID {
		return &r
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()

	var err error
	if slices.Equal(r.Basis.Request.Match, []string{hiddenPattern}) {
		r.Basis, err = s.basisOf(ctx, c, j)
	}
	if err == nil && j.EncryptedSkipped != nil {
		err = s.decrypt(ctx, c, skippedPurpose(j.Basis.ID), j.EncryptedSkipped, &r.SkippedKeys.Examples)
	}
	if err != nil {
		s.Logger.Warn("cannot show the names of keys in a restore", "cluster", c.Name, "err", err)
	}
	return &r
}

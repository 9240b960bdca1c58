package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/server/timing"
)

const ledgerKey = etcdkeys.ServerNotifications

// ledger is what one receiver was told, or is about to be told.
type ledger struct {
	Receiver   int         `json:"receiver"` // home.Webhook.Since
	Conditions []announced `json:"conditions,omitempty"`
	Events     eventCursor `json:"events"`
	Heartbeat  time.Time   `json:"heartbeat,omitzero"` // the last
	Queue      queue       `json:"queue"`
}

// heartbeatIsDue takes the absolute time, so that a clock that was ahead does not suspend the heartbeat.
func (l *ledger) heartbeatIsDue(every time.Duration, now time.Time) bool {
	return every > 0 && now.Sub(l.Heartbeat).Abs() >= every
}

// errReplaced means that another server has written the ledger, and so is or was the leader.
var errReplaced = errors.New("another server has taken over the notifications")

// storedLedger is the leader's ledger. It is ahead of the copy in etcd while that cannot be written.
type storedLedger struct {
	ledger

	// These describe the copy in etcd, as it was last read or written.
	generation int
	revision   int64
	encoded    []byte
}

// load replaces the ledger if another server has written it, or if etcd was replaced. It returns etcd's revision.
func (s *storedLedger) load(ctx context.Context, etcd clientv3.KV, generation int) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	r, err := etcd.Get(ctx, ledgerKey)
	if err != nil {
		return 0, err
	}

	found := storedLedger{generation: generation}
	if len(r.Kvs) > 0 {
		found.revision, found.encoded = r.Kvs[0].ModRevision, r.Kvs[0].Value
	}
	if found.generation == s.generation && found.revision == s.revision {
		return r.Header.Revision, nil
	}

	// Starting again repeats the present conditions, which is better than silence.
	if json.Unmarshal(found.encoded, &found.ledger) != nil {
		found.ledger = ledger{}
	}
	*s = found
	return r.Header.Revision, nil
}

// save writes the ledger if it has changed.
func (s *storedLedger) save(ctx context.Context, etcd clientv3.KV) error {
	encoded, err := json.Marshal(s.ledger)
	if err != nil || bytes.Equal(encoded, s.encoded) {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	unchanged := clientv3.Compare(clientv3.ModRevision(ledgerKey), "=", s.revision)
	r, err := etcd.Txn(ctx).If(unchanged).Then(clientv3.OpPut(ledgerKey, string(encoded))).Commit()
	if err != nil {
		return err
	}
	if !r.Succeeded {
		return errReplaced
	}
	s.revision, s.encoded = r.Header.Revision, encoded
	return nil
}

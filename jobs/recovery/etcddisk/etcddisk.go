// Package etcddisk reads the shards' log heads from the data directory of a stopped etcd member.
//
// The member's database lags behind its raft log, and the raft log also has the transactions that failed, such as the appends
// of a deposed primary. So Read copies the database, and replays the log on the copy with etcd's own state machine. It starts
// no server and never writes to the directory. Encrypted entries stay encrypted.
package etcddisk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

func database(dir string) string { return filepath.Join(dir, "member", "snap", "db") }

// Exists reports whether a directory may have a member's data.
func Exists(dir string) bool {
	_, dbErr := os.Stat(database(dir))
	_, logErr := os.Stat(filepath.Join(dir, "member", "wal"))
	return !errors.Is(dbErr, fs.ErrNotExist) && !errors.Is(logErr, fs.ErrNotExist)
}

// Read returns what a directory has. After a failure, that is the error and whatever could be read. The copy is
// made under temp, or in the system's temporary directory if that is "".
func Read(ctx context.Context, dir, temp string) rescue.Disk {
	d := rescue.Disk{Name: dir}
	if err := guard(func() error { return read(ctx, dir, temp, &d) }); err != nil {
		d.Error = err.Error()
	}
	return d
}

// guard returns the panics with which etcd and bbolt report damaged files.
func guard(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("etcd cannot load the data: %v", p)
		}
	}()
	return do()
}

func read(ctx context.Context, dir, temp string, d *rescue.Disk) error {
	temp, err := os.MkdirTemp(temp, "etcd-copy-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	path := filepath.Join(temp, "db")
	if err := copyDatabase(path, database(dir)); err != nil {
		return err
	}
	m, err := openMember(path)
	if err != nil {
		return err
	}
	err = replay(ctx, m, dir, d)
	m.close() // not deferred, because it would wait for the locks that a panic has left held
	return err
}

func replay(ctx context.Context, m *member, dir string, d *rescue.Disk) error {
	var entries []*raftpb.Entry
	var commit uint64
	logErr := guard(func() (err error) {
		entries, commit, err = readLog(dir, m.index, m.term)
		return err
	})
	heads := heads{}
	for _, committed := range []bool{true, false} {
		// A lower term marks entries that a snapshot or another leader has replaced.
		for ; len(entries) > 0 && entries[0].GetTerm() >= m.term && (!committed || m.index < commit); entries = entries[1:] {
			if err := ctx.Err(); err != nil {
				return err
			}
			m.apply(entries[0])
		}
		keys, err := m.keys(ctx, etcdkeys.Clusters)
		if err == nil {
			err = heads.add(keys, committed)
		}
		if err != nil {
			return err
		}
		d.Term, d.Index, d.Heads = m.term, m.index, heads.list()
	}
	if logErr != nil {
		return fmt.Errorf("read the raft log: %w", logErr)
	}
	return nil
}

// readLog returns the raft entries after one, and the last commit index that was recorded.
func readLog(dir string, index, term uint64) ([]*raftpb.Entry, uint64, error) {
	w, err := etcdwal.OpenForRead(logger(), filepath.Join(dir, "member", "wal"), &walpb.Snapshot{Index: &index, Term: &term})
	if err != nil {
		return nil, 0, err
	}
	defer w.Close()
	_, state, entries, err := w.ReadAll()
	if err != nil && !errors.Is(err, etcdwal.ErrSnapshotNotFound) { // the database is usually between two snapshots
		return nil, 0, err
	}
	return entries, state.GetCommit(), nil
}

package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// followRetained points a session's store at the folder to which a cluster's deletion has moved a snapshot, and
// reports whether it did. A snapshot of the present cluster takes precedence.
func followRetained(ctx context.Context, s *target.Session, name string) (bool, error) {
	_, err := s.Repo().Show(ctx, name)
	if s.Store.Caused(err) && snapshot.Classify(err) == s3segments.FaultOutage {
		return false, err // the command would wait as long again for the same error
	}
	if !errors.Is(err, snapshot.ErrNotFound) {
		return false, nil // the command meets any other error itself
	}
	found := findRetained(ctx, s)[name]
	if len(found) == 0 {
		return false, nil
	}
	if len(found) > 1 {
		return false, fmt.Errorf("several deleted clusters have left a snapshot %s: give one of these to --store: %s", name, strings.Join(found, ", "))
	}
	conn := s.Conn
	conn.Store = found[0]
	store, err := conn.OpenStore(ctx, s.Log, nil)
	if err != nil {
		return false, err
	}
	s.Store.Close()
	s.Store, s.Keys = store, keyring.New(s.Master, store, conn.Cluster)
	return true, nil
}

// findRetained returns the snapshots that deleted clusters of the session's name have left. It maps each name to the
// values of --store under which it is found.
func findRetained(ctx context.Context, s *target.Session) map[string][]string {
	conn := s.Conn
	conn.Cluster, conn.Store = "", strings.TrimRight(conn.Store, "/")+"/"+bucketkeys.DeletedFolder
	deleted, err := conn.OpenStore(ctx, nil, nil)
	if err != nil {
		return nil
	}
	defer deleted.Close()
	stores := map[string][]string{}
	_ = deleted.List(ctx, "", func(o s3segments.ObjectInfo) error { // the credentials may be limited to the cluster's folder
		name := path.Base(path.Dir(o.Key))
		if folder, ok := strings.CutSuffix("/"+o.Key, "/"+s.Conn.Cluster+"/"+bucketkeys.Manifest(name)); ok {
			stores[name] = append(stores[name], conn.Store+folder)
		}
		return nil
	})
	return stores
}

// noteRetained names the snapshots that a check of all of a cluster's snapshots leaves out.
func noteRetained(ctx context.Context, w io.Writer, s *target.Session) {
	if names := slices.Sorted(maps.Keys(findRetained(ctx, s))); len(names) > 0 {
		fmt.Fprintf(w, "Note: the snapshots of the deleted cluster %s are verified only by name: %s.\n", s.Conn.Cluster, strings.Join(names, ", "))
	}
}

// verifyChecksums needs no data key. The keys that open a manifest's digests are deleted with the cluster.
func verifyChecksums(ctx context.Context, w io.Writer, s *target.Session, name string, asJSON bool) error {
	m, err := s.Repo().Show(ctx, name)
	if err == nil {
		err = snapshot.CheckFiles(ctx, s.Repo(), m)
	}
	if asJSON {
		r := VerifyResult{Name: name, OK: err == nil}
		if err != nil {
			r.Error = err.Error()
		}
		return errors.Join(err, output.JSON(w, []VerifyResult{r}))
	}
	if err == nil {
		_, err = fmt.Fprintf(w, "%s: ok, its files match the SHA-256 checksums in its manifest\n", name)
	}
	return err
}

package snapshotcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/cmd/cli/nodeconn"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// nodeReader reads the data of a node.
type nodeReader struct {
	access  *nodeconn.Access
	session *target.Session
	addr    string
	tls     bool
	// onPause is called when the node stops changing its data, which delays writes on a primary.
	// onResume is called with the length of that pause.
	onPause  func(primary bool)
	onResume func(time.Duration)
	owner    *string // of the shard's objects, as the node knows it; nil until the data was read
}

// read is snapshot.NodeOptions.Read.
func (r *nodeReader) read(ctx context.Context, w io.Writer) (found snapshot.Shard, err error) {
	cli := r.access.Connect(r.session, r.addr, r.tls)
	conn := cli.Conn()
	defer func() { err = errors.Join(err, conn.Close(), cli.Close()) }()
	role, err := conn.Do(ctx, "SNAPSHOT", "BEGIN").Text()
	if err != nil {
		return found, r.explain(err)
	}
	began := time.Now()
	r.onPause(role == etcdfence.RolePrimary)
	for {
		piece, err := conn.Do(ctx, "SNAPSHOT", "READ").Text()
		if errors.Is(err, redis.Nil) {
			break
		}
		if err != nil {
			return found, r.explain(err)
		}
		if _, err := io.WriteString(w, piece); err != nil {
			return found, err
		}
	}
	text, err := conn.Do(ctx, "SNAPSHOT", "END").Text()
	if err != nil {
		return found, r.explain(err)
	}
	r.onResume(time.Since(began))
	var end node.ReadSnapshot
	if err := json.Unmarshal([]byte(text), &end); err != nil {
		return found, fmt.Errorf("node at %s: %w", r.addr, err)
	}
	r.owner = &end.Owner
	return end.Shard, nil
}

// explain says what to do about an answer.
func (r *nodeReader) explain(err error) error {
	hint := ""
	switch text := err.Error(); {
	case strings.HasPrefix(text, "ERR unknown command"):
		hint = "; its version cannot send its data: name another node"
	case strings.HasPrefix(text, "NOAUTH"), strings.HasPrefix(text, "WRONGPASS"):
		hint = "; give the password as REDISCLI_AUTH, and the user with --user"
	case strings.HasPrefix(text, "NOPERM"):
		hint = "; this needs a user with +snapshot and ~*"
	}
	return fmt.Errorf("node at %s: %w%s", r.addr, err, hint)
}

// checkOwnerFor is CheckOwner for data that is read from a node. The etcd that the objects belong
// to may be lost, and a new one know nothing of the shard: then they must be the node's.
func checkOwnerFor(ctx context.Context, s *target.Session, owner *string) error {
	err := s.CheckOwner(ctx)
	if !errors.Is(err, s3segments.ErrNotOwner) {
		return err
	}
	if st, serr := s.Fence().State(ctx); serr != nil || st.Initialized {
		return errors.Join(err, serr)
	}
	if owner == nil {
		return nil // this is asked again after
	}
	o, oerr := s.Segments().Owner(ctx)
	if oerr != nil || o.ID != *owner {
		return errors.Join(err, oerr)
	}
	return nil
}

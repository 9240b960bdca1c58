// Package translate turns a shard's data and effects into an RDB file and a replication stream for one version of Redis
// or Valkey. A replica ignores a command that fails, so anything that the version lacks is ErrUnsupported here.
//
// Shard state is left out. The package has no state and opens no file or connection.
package translate

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/redoubtdb/redoubt/data/rdb"
)

var (
	// ErrUnsupported is data or a write that the target cannot hold.
	ErrUnsupported = errors.New("unsupported by the target")
	// ErrResharding means that slots are moving to or from the shard.
	ErrResharding = errors.New("the cluster is resharding; start the export again when that has finished")
)

// Target is a kind of server.
type Target struct {
	Valkey       bool
	Major, Minor int
	JSON         bool // it has a JSON module
	Databases    int  // 0: unknown
}

// Oldest is the target whose stream every supported server accepts.
var Oldest = Target{Major: 7}

var targetSyntax = regexp.MustCompile(`^(redis|valkey)-(\d{1,3})\.(\d{1,3})(?:\.\d+)?(\+json)?$`)

// Parse reads a name such as redis-7.4, valkey-9.1.0 or redis-8.8+json.
func Parse(name string) (Target, error) {
	m := targetSyntax.FindStringSubmatch(name)
	if m == nil {
		return Target{}, fmt.Errorf("%.40q is not a version such as redis-7.4, valkey-9.1 or redis-8.8+json", name)
	}
	t := Target{Valkey: m[1] == "valkey", JSON: m[4] != ""}
	t.Major, _ = strconv.Atoi(m[2]) // both are digits
	t.Minor, _ = strconv.Atoi(m[3])
	if t.Major < Oldest.Major {
		return Target{}, fmt.Errorf("%v is too old: an export needs Redis 7.0 or later, or Valkey", t)
	}
	return t, nil
}

// String is the name that Parse reads.
func (t Target) String() string {
	product, module := "redis", ""
	if t.Valkey {
		product = "valkey"
	}
	if t.JSON {
		module = "+json"
	}
	return fmt.Sprintf("%s-%d.%d%s", product, t.Major, t.Minor, module)
}

// Accepts reports whether t can apply everything that is translated for other.
func (t Target) Accepts(other Target) bool {
	switch {
	case other.JSON && (!t.JSON || t.Valkey != other.Valkey):
		return false
	case other.Valkey:
		return t.Valkey && t.Major >= other.Major
	}
	return t.hasRedis(other.Major, other.Minor)
}

// hasRedis reports whether the target has the commands of a version of Redis. Valkey was forked from 7.2.
func (t Target) hasRedis(major, minor int) bool {
	if t.Valkey {
		t.Major, t.Minor = 7, 2
	}
	return t.Major > major || t.Major == major && t.Minor >= minor
}

func (t Target) format() rdb.Native {
	switch {
	case t.Valkey && t.Major >= 9:
		return rdb.Valkey9
	case t.hasRedis(8, 8):
		return rdb.Redis88
	case t.hasRedis(7, 4):
		return rdb.Redis74
	case t.hasRedis(7, 2):
		return rdb.Redis72
	}
	return rdb.Redis70
}

func (t Target) unsupported(format string, args ...any) error {
	return fmt.Errorf("%w, %v: %s", ErrUnsupported, t, fmt.Sprintf(format, args...))
}

// Package values reads values from a server and compares them.
package values

import (
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// Fetcher reads keys from a server: by DUMP, or by the commands of their types where that is barred
// or its format unknown.
type Fetcher struct {
	Conn *wire.Conn

	noDump, noExpireTime bool
}

// Fetched is keys as a server had them.
type Fetched struct {
	*keyspace.DB
	// Slack is by how many milliseconds times of expiry may be late.
	Slack int64
	// Unsupported are the keys that have no equivalent, wholly or in part; their DB is not set.
	Unsupported []rdb.Skipped
}

// Fetch reads distinct keys into a new database of ks. With piecewise it does without DUMP, which holds
// up the server for as long as a large value takes.
func (f *Fetcher) Fetch(ks *keyspace.Keyspace, keys []string, piecewise bool) (Fetched, error) {
	got := Fetched{DB: ks.NewDB()}
	var dumps []respreply.Reply
	var err error
	if !f.noDump && !piecewise {
		if dumps, err = f.Conn.All(wire.ForKeys(keys, "DUMP")...); wire.Refused(err) {
			f.noDump, dumps = true, nil
		} else if err != nil {
			return got, err
		}
	}
	for i, key := range keys {
		if dumps != nil && dumps[i].Null {
			continue
		}
		if dumps != nil {
			if err = rdb.Restore(dumps[i].Text, ks, got.DB, []byte(key), keyspace.NoExpire); err == nil {
				continue
			}
			if u, ok := errors.AsType[*rdb.UnsupportedError](err); ok {
				u.Key = []byte(key)
				if got.Unsupported = append(got.Unsupported, u.Skipped); !u.Kept {
					continue
				}
			}
		}
		err := read(f.Conn, ks, got.DB, key)
		if u, ok := errors.AsType[*rdb.UnsupportedError](err); ok {
			got.Unsupported = append(got.Unsupported, u.Skipped)
		} else if err != nil {
			return got, err
		}
	}
	got.Slack, err = f.expiry(got.DB, keys)
	return got, err
}

func (f *Fetcher) expiry(db *keyspace.DB, keys []string) (slack int64, err error) {
	var times []respreply.Reply
	var since int64
	if !f.noExpireTime {
		times, err = f.Conn.All(wire.ForKeys(keys, "PEXPIRETIME")...)
		f.noExpireTime = wire.Refused(err)
	}
	if f.noExpireTime {
		began := time.Now().UnixMilli()
		times, err = f.Conn.All(wire.ForKeys(keys, "PTTL")...)
		since = time.Now().UnixMilli()
		slack = since - began + 1
	}
	if err != nil {
		return 0, err
	}
	for i, key := range keys {
		if t := times[i].Int(); t == gone {
			db.Delete([]byte(key))
		} else if t >= 0 {
			db.SetExpire([]byte(key), since+t)
		}
	}
	return slack, nil
}

package values

import (
	"fmt"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// page is how many elements are asked for at a time.
const page = 1000

// gone is the time to live of a key or field that is not there.
const gone = -2

// releasedIdle is the idle time that XPENDING shows for an entry after XNACK.
const releasedIdle = -1

// reader reads one key. After an error every reply is empty, which ends each loop.
type reader struct {
	conn *wire.Conn
	key  string
	err  error
}

func (r *reader) do(args ...string) (reply respreply.Reply) {
	if r.err == nil {
		reply, r.err = r.conn.Do(args...)
	}
	return reply
}

// read puts a server's value of key into db, which does not have the key, without its expiry. It takes
// several commands: of a value that changes meanwhile it may give a mixture, or nothing. A type
// that Redoubt lacks is an *rdb.UnsupportedError.
func read(conn *wire.Conn, ks *keyspace.Keyspace, db *keyspace.DB, key string) error {
	r, name := &reader{conn: conn, key: key}, []byte(key)
	// None of the ForWrite methods fails for a key that is not there.
	switch kind := r.do("TYPE", key).String(); kind {
	case "", "none":
	case "string":
		if v := r.do("GET", key); !v.Null {
			db.SetString(name, v.Text)
		}
	case "list":
		l, _ := db.ListForWrite(name)
		for from := 0; from == l.Len(); from += page {
			for _, e := range r.do("LRANGE", key, strconv.Itoa(from), strconv.Itoa(from+page-1)).List {
				l.Push(false, e.Text)
			}
		}
		db.DeleteIfEmpty(name)
	case "set":
		s, _ := db.SetForWrite(name)
		r.scan("SSCAN", func(found respreply.Reply) {
			for _, member := range found.List {
				s.Add(member.Text)
			}
		})
		db.DeleteIfEmpty(name)
	case "zset":
		z, _ := db.ZSetForWrite(name)
		r.scan("ZSCAN", func(found respreply.Reply) {
			for i := 0; i < len(found.List) && r.err == nil; i += 2 {
				var score float64
				score, r.err = strconv.ParseFloat(found.At(i+1).String(), 64)
				z.Set(found.At(i).Text, score)
			}
		})
		db.DeleteIfEmpty(name)
	case "hash":
		h, _ := db.HashForWrite(name)
		r.scan("HSCAN", func(found respreply.Reply) { r.fields(h, found) })
		db.DeleteIfEmpty(name)
	case "stream":
		s, _ := db.StreamForWrite(name)
		r.stream(s)
	case keyspace.JSONTypeName:
		if text := r.do("JSON.GET", key); !text.Null && r.err == nil {
			root, err := jsondoc.Parse(text.Text)
			if err != nil {
				return &rdb.UnsupportedError{Skipped: rdb.Skipped{What: rdb.UnreadableJSON(err), Key: name}}
			}
			db.SetObject(name, ks.NewJSON(root))
		}
	default:
		return &rdb.UnsupportedError{Skipped: rdb.Skipped{What: fmt.Sprintf("values of the type %.40q", kind), Key: name}}
	}
	if code := respreply.Code(r.err); code == "WRONGTYPE" || code == "NOGROUP" || respreply.NoSuchKey.In(r.err) {
		db.Delete(name)
		return nil
	}
	return r.err
}

func (r *reader) scan(command string, each func(found respreply.Reply)) {
	for cursor := "0"; r.err == nil; {
		reply := r.do(command, r.key, cursor, "COUNT", strconv.Itoa(page))
		each(reply.At(1))
		if cursor = reply.At(0).String(); cursor == "0" {
			return
		}
	}
}

func (r *reader) fields(h *keyspace.Hash, found respreply.Reply) {
	if len(found.List) == 0 {
		return
	}
	ask := []string{"HPEXPIRETIME", r.key, "FIELDS", strconv.Itoa(len(found.List) / 2)}
	for i := 0; i < len(found.List); i += 2 {
		ask = append(ask, found.At(i).String())
	}
	times := r.do(ask...)
	if respreply.Code(r.err) == "ERR" { // a server whose fields do not expire
		r.err = nil
	}
	for i := 0; i < len(found.List); i += 2 {
		field, at := found.At(i).Text, times.At(i/2).Int()
		if at != gone {
			h.Set(field, found.At(i+1).Text)
		}
		if at > 0 {
			h.SetExpire(field, at)
		}
	}
}

// streamID is 0-0 for what a server does not tell.
func streamID(r respreply.Reply) (id keyspace.StreamID) {
	_, _ = fmt.Sscanf(r.String(), "%d-%d", &id.MS, &id.Seq)
	return id
}

// byID walks over rows that begin with a stream's ID.
func byID(ask func(from, count string) respreply.Reply, each func(keyspace.StreamID, respreply.Reply)) {
	for from, more := (keyspace.StreamID{}), true; more; {
		rows := ask(from.String(), strconv.Itoa(page)).List
		for _, row := range rows {
			from = streamID(row.At(0))
			each(from, row)
		}
		from, more = from.Next()
		more = more && len(rows) == page
	}
}

func (r *reader) stream(s *keyspace.Stream) {
	byID(func(from, count string) respreply.Reply { return r.do("XRANGE", r.key, from, "+", "COUNT", count) },
		func(id keyspace.StreamID, row respreply.Reply) {
			var fields [][]byte
			for _, f := range row.At(1).List {
				fields = append(fields, f.Text)
			}
			if r.err == nil {
				r.err = s.Add(id, fields)
			}
		})
	info := r.do("XINFO", "STREAM", r.key)
	if last := streamID(info.Field("last-generated-id")); s.LastID().Less(last) {
		s.SetLastID(last)
	}
	s.SetMaxDeletedID(streamID(info.Field("max-deleted-entry-id")))
	s.SetEntriesAdded(max(s.EntriesAdded(), uint64(info.Field("entries-added").Int())))
	// No command lists the records of idempotent producers, so only their limits are read.
	limits := keyspace.ProducerLimits{Seconds: info.Field("idmp-duration").Int(), Records: info.Field("idmp-maxsize").Int()}
	if limits.Seconds > 0 && limits.Records > 0 {
		s.SetProducerLimits(limits)
	}
	for _, group := range r.do("XINFO", "GROUPS", r.key).List {
		name, taken := group.Field("name").String(), int64(keyspace.UnknownEntriesRead)
		if n := group.Field("entries-read"); !n.Null {
			taken = n.Int()
		}
		g, _ := s.CreateGroup([]byte(name), streamID(group.Field("last-delivered-id")), taken)
		now := time.Now().UnixMilli()
		for _, c := range r.do("XINFO", "CONSUMERS", r.key, name).List {
			g.CreateConsumer(c.Field("name").Text, now-c.Field("idle").Int())
		}
		byID(func(from, count string) respreply.Reply { return r.do("XPENDING", r.key, name, from, "+", count) },
			func(id keyspace.StreamID, row respreply.Reply) {
				if row.At(2).Int() == releasedIdle && len(row.At(1).Text) == 0 {
					g.Release(id, row.At(3).Int())
					return
				}
				c, _ := g.CreateConsumer(row.At(1).Text, now)
				g.Assign(id, c, time.Now().UnixMilli()-row.At(2).Int(), row.At(3).Int())
			})
	}
}

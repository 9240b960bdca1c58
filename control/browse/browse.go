// Package browse reads a cluster's keys and values page by page, for the API and the console.
//
// It sends ordinary read commands to the primaries, so it works with nodes of any version and sees only committed
// data. It does not change a key's idle time or access frequency. A page is bounded in the number of its items and
// in the size of each, whatever the size of the key. Pages are not a snapshot: as with SCAN, an item that changes
// meanwhile may be missed or repeated. Authorization and auditing are the caller's job.
//
// The commands go over the inter-node channel and are routed by slot. A cursor expires when a slot moves.
package browse

import (
	"context"
	"errors"
	"net"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

const (
	// pageItems is roughly how many keys or elements a page has.
	pageItems = 100
	// maxItem is how many bytes of a key name or an element are returned.
	maxItem = 4 << 10
)

var (
	// ErrCursor is the error for a cursor that no page has returned.
	ErrCursor = errors.New("cursor must be the value of next in the previous page")
	// ErrStale is the error for a cursor that cannot be continued.
	ErrStale = errors.New("the primary, the owner of a slot or the key's type has changed since the previous page: start again without a cursor")
	// ErrNoDatabase is the error for a database number that the cluster does not have.
	ErrNoDatabase = errors.New("the cluster has no database with this number")
)

// Bytes is a byte string, or the beginning of one.
type Bytes struct {
	Text    string `json:"text,omitempty"`    // if it is UTF-8
	Base64  []byte `json:"base64,omitempty"`  // otherwise
	Omitted int    `json:"omitted,omitempty"` // bytes that were cut off
}

func (b *Bytes) raw() string { return b.Text + string(b.Base64) }

func bytesOf(r respreply.Reply) Bytes {
	text := r.Text
	if r.Omitted > 0 {
		text = wholeCharacters(text)
	}
	if !utf8.Valid(text) {
		return Bytes{Base64: r.Text, Omitted: r.Omitted}
	}
	return Bytes{Text: string(text), Omitted: r.Omitted + len(r.Text) - len(text)}
}

// wholeCharacters removes an incomplete UTF-8 character from the end of b, if that makes it valid.
func wholeCharacters(b []byte) []byte {
	for cut := 0; cut < utf8.UTFMax && cut < len(b); cut++ {
		if utf8.Valid(b[:len(b)-cut]) {
			return b[:len(b)-cut]
		}
	}
	return b
}

// Database is a database that has keys.
type Database struct {
	DB   int   `json:"db"`
	Keys int64 `json:"keys"`
}

// Browser reads one database of a primary. It is for one goroutine.
type Browser struct {
	conn      *wire.Conn
	process   string // identifies the node's process; its scan cursors mean nothing to another
	databases []Database
	scanned   int // roughly how many keys Search has examined
}

var (
	runID        = regexp.MustCompile(`(?m)^run_id:(\w{8})`)
	databaseLine = regexp.MustCompile(`(?m)^db(\d+):keys=(\d+)`)
)

// Open takes over a connection that is logged in. The connection is closed by Close, or when ctx ends.
func Open(ctx context.Context, nc net.Conn, db int) (*Browser, error) {
	b := &Browser{conn: wire.NewConn(ctx, nc), databases: []Database{}}
	if err := b.begin(db); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

func (b *Browser) begin(db int) error {
	r, err := b.conn.All([]string{"CLIENT", "NO-TOUCH", "ON"}, []string{"INFO", "server", "keyspace"})
	if err != nil {
		return err
	}
	if m := runID.FindSubmatch(r[1].Text); m != nil {
		b.process = string(m[1])
	}
	for _, m := range databaseLine.FindAllStringSubmatch(r[1].String(), -1) {
		number, _ := strconv.Atoi(m[1]) // the pattern matched digits
		keys, _ := strconv.ParseInt(m[2], 10, 64)
		b.databases = append(b.databases, Database{number, keys})
	}
	b.conn.MaxString = maxItem
	if err = b.conn.Select(db); respreply.NoSuchDatabase.In(err) {
		return ErrNoDatabase
	}
	return err
}

// Close closes the connection.
func (b *Browser) Close() { b.conn.Close() }

// scanCursor extracts the node's cursor from one that nextScan has made; "" is the beginning.
func (b *Browser) scanCursor(cursor string) (string, error) {
	if cursor == "" {
		return "0", nil
	}
	process, own, _ := strings.Cut(cursor, ".")
	if _, err := strconv.ParseUint(own, 10, 64); err != nil {
		return "", ErrCursor
	}
	if process != b.process {
		return "", ErrStale
	}
	return own, nil
}

// nextScan is the cursor for callers; "" at the end.
func (b *Browser) nextScan(own string) string {
	if own == "0" {
		return ""
	}
	return b.process + "." + own
}

package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	jsonID   = "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03" // ReJSON-RL
	searchID = "\x81\xb1\xc7\x6d\xca\x97\xb4\xd0\x01" // scdtype00
	// moduleData has one thing of each kind.
	moduleData = "\x01\x05\x02\x40\xff\x03four\x04eight...\x05\x02{}\x05\xc0\x07\x00"
	// metadata is of the class KMT1, which a server without the module may pass over.
	metadata = "\xf3\x01\x09\xf5\xc4\x28" + moduleData
	inFuture = "\xfc\x00\x00\x00\x00\x00\x04\x00\x00"
)

func auxField(name, value string) string { return "\xfa" + rstr(name) + rstr(value) }

var memberExpires = auxField("keydb-subexpire-key", "m") + auxField("keydb-subexpire-when", "4102444800000")

// extras are records, of the key k, that none of the tests' servers writes.
var extras = []struct {
	version       int
	records, what string
	kept          string // contents
}{
	{9, inFuture + "\x07\x01k" + jsonID + moduleData, "values of the module RedisJSON (ReJSON-RL)", ""},
	{12, "\xf7" + searchID + "\x02\x01\x02\x00\x00", "", ""},
	{12, "\xf7" + searchID + "\x02\x01" + moduleData, "indexes or other data of the module RediSearch (scdtype00)", ""},
	{13, metadata + "\x00\x01k\x01v", "modules' metadata of the class KMT1", "k:v "},
	{13, "\x1a\x01k" + strings.Repeat("\x00", 10) + "\x40\x64\x40\x64\x00\x00\x00", "", "k: "},
	{14, "\x1c\x01k\x01\x00\x03\x03\x01v", Arrays, ""},
	{81, pathHash, pathHashes, ""},
	{81, "\x00\x01k\x01v", "", "k:v "},
	{82, "\x00\x01k\x01v", "", "k:v "},
	{9, "\x02\x01k\x01\x01m" + memberExpires + memberExpires, MemberExpiry, "k.m: "},
	{9, inFuture + auxField("mvcc-tstamp", "1") + "\x00\x01k\x01v", "", "k:v@4398046511104 "},
	{9, "\x40\x01k\x06returnstart...interval\x01\x01a\x00", "jobs of KEYDB.CRON", ""},
	{9, "\x1e\x01k\x02{}", "JSON values of Dragonfly", ""},
	{9, "\x20\x01k\x02\x01m\xc0\x05\x01n\xc0\xff", MemberExpiry, "k.m: k.n: "},
	{9, "\x21\x01k\x00growth..failures\x00\x01\x09\x01\x07\x04bits", "Bloom filters of Dragonfly", ""},
	{9, "\x22\x01k\x00growth..failures\x00\x01\x09\x01\x07\x04\x03bit\x01s", "Bloom filters of Dragonfly", ""},
	{9, "\xdc\x03\x00\x00\x00flag\x00\x01k\x01v", "Dragonfly's flags of keys (STICK, Memcached)", "k:v "},
}

func between(version int, records string) []byte {
	write := file
	if isValkeyVersion(version) {
		write = valkeyFile
	}
	return write(version, "\x00\x01a\x011", records, "\x00\x01z\x012")
}

func collect(all *[]Skipped) func(Skipped) error {
	return func(s Skipped) error { *all = append(*all, s); return nil }
}

func TestExtrasAreRefusedOrListed(t *testing.T) {
	t.Parallel()
	for _, c := range extras {
		b, ks := between(c.version, c.records), keyspace.New(keyspace.Config{})
		var skipped []Skipped
		_, err := Load(bytes.NewReader(b), ks, LoadOptions{Size: -1, Skip: collect(&skipped)})
		if got := fmt.Sprint(contents(ks)); err != nil || got != "map[a:1 "+c.kept+"z:2]" {
			t.Errorf("%q: %s, %v", c.records, got, err)
		}
		_, _, err = load(b)
		if c.what == "" {
			if err != nil || skipped != nil {
				t.Errorf("%q: %v, %v", c.records, skipped, err)
			}
			continue
		}
		if !errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), c.what) {
			t.Errorf("%s: %v", c.what, err)
		}
		if len(skipped) != 1 || skipped[0].What != c.what || skipped[0].Kept != (c.kept != "") || (string(skipped[0].Key) == "k") == (c.records[0] == opModuleAux) {
			t.Errorf("%s: %+v", c.what, skipped)
		}
	}
}

func TestRedisAgreesOnVersion13(t *testing.T) {
	t.Parallel()
	for _, c := range extras {
		if c.version != 13 {
			continue
		}
		b, dir, ks := between(c.version, c.records), t.TempDir(), keyspace.New(keyspace.Config{})
		_, err := Load(bytes.NewReader(b), ks, LoadOptions{Size: -1, Skip: collect(new([]Skipped))})
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "dump.rdb"), b, 0o600)); err != nil {
			t.Fatal(err)
		}
		if got := redisDigest(t, client(t, testenv.Redis8.Start(t, "--dir", dir).Addr, 0)); got != digestOf(ks) {
			t.Errorf("%q is something else to Redis", c.records)
		}
	}
}

func TestDumpWithMetadata(t *testing.T) {
	t.Parallel()
	var skipped []Skipped
	got, err := Supported(footed(13, metadata+"\x00\x01v"), 3, []byte("k"), collect(&skipped))
	if err != nil || !bytes.Equal(got, footed(Version, "\x00\x01v")) || len(skipped) != 1 || skipped[0].DB != 3 {
		t.Errorf("%q, %+v, %v", got, skipped, err)
	}
}

func TestDragonfly(t *testing.T) {
	t.Parallel()
	ks, _, err := load(file(9, "\x1f\x01k\x02\x01f\xc0\x07\xc0\x05\x01g\x01w\xc0\xff"))
	if err != nil {
		t.Fatal(err)
	}
	ref, _ := ks.DB(0).Lookup([]byte("k"))
	if h := ref.Hash(); contents(ks)["k.f"] != "7" || h.ExpireAt([]byte("f")) != 1675209605000 || h.Expiring() != 1 {
		t.Errorf("%v, %d", contents(ks), h.ExpireAt([]byte("f")))
	}
	for _, record := range []string{auxField("shard-count", "4"), "\xca"} {
		if _, _, err := load(file(9, auxField("df-ver", "1"), record)); !errors.Is(err, errDragonflyFormat) {
			t.Errorf("%q: %v", record, err)
		}
	}
}

// FuzzScan: what Load takes, Scan takes with the same keys, and both leave out the same.
func FuzzScan(f *testing.F) {
	for _, c := range extras {
		f.Add(byte(c.version), c.records)
	}
	f.Fuzz(func(t *testing.T, version byte, records string) {
		b, ks := between(int(version), records), keyspace.New(keyspace.Config{})
		var loaded, scanned []Skipped
		keys := 0
		_, _, scanErr := Scan(bytes.NewReader(b), ScanOptions{MaxString: 1 << 20, Skip: collect(&scanned), Key: func(Key) error { keys++; return nil }})
		if _, err := Load(bytes.NewReader(b), ks, LoadOptions{Size: int64(len(b)), MaxString: 1 << 20, Skip: collect(&loaded)}); err != nil {
			return
		}
		same := func(a, b Skipped) bool { return fmt.Sprint(a) == fmt.Sprint(b) }
		if scanErr != nil || keys != ks.Len() || !slices.EqualFunc(loaded, scanned, same) {
			t.Errorf("Load: %d keys, %v; Scan: %d keys, %v, %v", ks.Len(), loaded, keys, scanned, scanErr)
		}
	})
}

package rdb

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// addDeliveryStream makes a stream with a producer and two groups that have released entries. One of
// the groups has a consumer with an empty name.
func addDeliveryStream(ks *keyspace.Keyspace, key string, iid []byte) {
	s, _ := ks.DB(0).StreamForWrite([]byte(key))
	id := func(ms uint64) keyspace.StreamID { return keyspace.StreamID{MS: ms} }
	for ms := range uint64(3) {
		_ = s.Add(id(1+ms), [][]byte{[]byte("f"), []byte("v")})
	}
	s.SetProducerLimits(keyspace.ProducerLimits{Seconds: 7, Records: 9})
	s.Record([]byte("p"), iid, id(1))
	s.Record([]byte("p"), []byte("12"), id(2))
	for _, name := range []string{"", "c"} {
		g, _ := s.CreateGroup([]byte("g"+name), id(3), 3)
		c, _ := g.CreateConsumer([]byte(name), 50)
		g.Release(id(3), 4)
		g.Assign(id(2), c, 50, 1)
		g.Release(id(1), 0)
	}
}

func TestSaveLoadDeliveryState(t *testing.T) {
	ks := keyspace.New(keyspace.Config{})
	for i := range 3000 { // several runs
		addDeliveryStream(ks, fmt.Sprint("s", i), []byte("i"))
		ks.DB(0).SetString(fmt.Append(nil, "t", i), []byte("v"))
	}
	noise := make([]byte, 3*auxDeliveryPiece)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	addDeliveryStream(ks, "in pieces", noise)
	back, info, err := load(save(t, ks))
	if err != nil || !sameContent(ks, back) || info.Version != Version {
		t.Fatalf("%+v, %v", info, err)
	}
	ref, _ := back.DB(0).Lookup([]byte("s7"))
	if s := ref.Stream(); s.ProducerStats().Added != 2 || s.Group([]byte("gc")).Consumer([]byte("c")).ActiveTime != keyspace.NeverActive {
		t.Errorf("counters %+v, or the times of consumers, are lost", s.ProducerStats())
	}
}

// A server that skips the aux field loads the stream, and can claim its released entries.
func TestServersLoadDeliveryState(t *testing.T) {
	ks := keyspace.New(keyspace.Config{})
	addDeliveryStream(ks, "s", []byte("i"))
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "dump.rdb"), save(t, ks), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, build := range []testenv.RedisBuild{testenv.RedisDebian, testenv.Redis8, testenv.Valkey9} {
		c := client(t, build.Start(t, "--dir", dir, "--dbfilename", "dump.rdb").Addr, 0)
		if got := redisDigest(t, c); got != digestOf(ks) {
			t.Errorf("%s: digest %s, want %s", build, got, digestOf(ks))
		}
		for _, group := range []string{"g", "gc"} {
			got, err := c.Do(t.Context(), "XAUTOCLAIM", "s", group, "d", 1000, 0, "JUSTID").Result()
			if fmt.Sprint(got) != "[0-0 [1-0 2-0 3-0] []]" {
				t.Errorf("%s, group %s: %v, %v", build, group, got, err)
			}
		}
	}
}

// deliveryFile has an auxDelivery field before a stream whose group has one entry pending for an empty name.
func deliveryFile(value string) []byte {
	const self = "\x00\x00\x01\x00\x00\x00\x00\x00\x01"
	group := rstr("g") + "\x01\x00\x01" + "\x01" + rawID(1, 0) + at(0) + "\x01" + "\x01" + rstr("") + at(0) + "\x01" + rawID(1, 0)
	return file(10, "\xfa"+rstr(auxDelivery)+rstr(value), "\x13"+rstr("s")+self+"\x01"+group)
}

func TestBadDeliveryStateIsRefused(t *testing.T) {
	const none = "\x07\x09\x00\x00\x00" // producers
	released := "\x01" + rawID(1, 0)
	if _, _, err := load(deliveryFile(none + released + "\x01")); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"no duration":      "\x00" + none[1:] + released + "\x01",
		"too many records": "\x07\x7f\xff" + none[2:] + released + "\x01",
		"cut producers":    "\x07\x09\x05" + rstr("p"),
		"no group":         none,
		"another group":    none + released + "\x01\x00\x00",
		"not pending":      none + "\x01" + rawID(2, 0) + "\x01",
		"released twice":   none + "\x02" + strings.Repeat(rawID(1, 0), 2) + "\x01",
		"placeholder used": none + "\x00\x01",
	} {
		if _, _, err := load(deliveryFile(value)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzDeliveryState(f *testing.F) {
	f.Add([]byte("\x07\x09\x01" + rstr("p") + "\x01" + rstr("i") + "\x01\x00\x01\x00\x01" + rawID(1, 0) + "\x01"))
	f.Fuzz(func(t *testing.T, value []byte) {
		if len(value) < 1<<14 {
			fuzzFile(t, deliveryFile(string(value)))
		}
	})
}

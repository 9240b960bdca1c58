package aof

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/redoubtdb/redoubt/data/leftout"
)

// smallRDB has the key a, and no checksum.
const smallRDB = "REDIS0009\xfa\x09redis-ver\x056.2.0\x00\x01a\x011\xff\x00\x00\x00\x00\x00\x00\x00\x00"

func gzipped(content string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write([]byte(content)) // into memory
	_ = z.Close()
	return b.String()
}

// gzippedFolder is a copy of a folder after gzip -r.
func gzippedFolder(t *testing.T, dir string) string {
	files, to := fstest.MapFS{}, t.TempDir()
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(filepath.Join(dir, path))
		files[path+".gz"] = &fstest.MapFile{Data: []byte(gzipped(string(b)))}
		return err
	})
	if err := errors.Join(err, os.CopyFS(to, files)); err != nil {
		t.Fatal(err)
	}
	return to
}

func TestOtherKindsAreNamed(t *testing.T) {
	t.Parallel()
	var tarred, zipped strings.Builder
	files, tw, zw := fstest.MapFS{"dump.rdb": {Data: []byte(smallRDB)}}, tar.NewWriter(&tarred), zip.NewWriter(&zipped)
	if err := errors.Join(tw.AddFS(files), tw.Close(), zw.AddFS(files), zw.Close()); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][2]string{
		{tarred.String(), "tar archive"},
		{gzipped(tarred.String()), "tar archive"},
		{zipped.String(), "zip archive"},
		{"\x28\xb5\x2f\xfd\x04", "zstd -d"},
		{gzipped(gzipped(smallRDB)), "twice"},
		{smallRDB + smallRDB, "several concatenated RDB files"},
		{"\xff\xfeR\x00E\x00D\x00", "PowerShell"},
		{"\ufeff" + smallRDB, "saved as text"},
		{strings.ToValidUTF8(smallRDB, "\ufffd"), "handled as text"},
		{strings.ReplaceAll(text("SET a 1"), "\r", ""), "line endings"},
		{`[{"key": "a"}]`, "JSON"},
		{"{\n\"format\": 1, \"written_by\": \"redoubt\"}", "manifest of a Redoubt snapshot"},
		{"key,value\r\na,1\r\n", "CSV"},
		{"# ours\nport 6379\n", "--config"},
		{"# Redis configuration file example.\n" + strings.Repeat("# and so on\n", 1000), "--config"},
		{"# nothing but remarks\n", "unknown kind"},
		{"REDIS_URL=redis://a\n", "unknown kind"},
		{"user default off\n", "ACL file"},
		{"SET a 1\n", "--pipe"},
		{"<?xml version=\"1.0\"?>\n<Error><Code>AccessDenied</Code></Error>", "S3 error message"},
		{"<!DOCTYPE html>", "HTML"},
		{"RDSG\x01", "redoubt recover"},
		{strings.Repeat("\x00", 5000), "zeros"},
	} {
		if _, _, err := loadText(t, c[0], LoadOptions{Last: true}); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), "corrupt") {
			t.Errorf("%.30q: %v, want %q", c[0], err, c[1])
		}
	}
}

func TestDamagedGzipIsRefused(t *testing.T) {
	t.Parallel()
	for _, content := range []string{smallRDB, strings.Repeat(text("SET a 1"), 400)} {
		whole := gzipped(content)
		for n := 1; n < len(whole); n++ {
			if _, info, err := loadText(t, whole[:n], LoadOptions{Last: true}); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("%d bytes of %d: %+v, %v", n, len(whole), info, err)
			}
		}
		flipped := []byte(whole)
		flipped[len(whole)-6] ^= 1
		if _, _, err := loadText(t, string(flipped), LoadOptions{Last: true}); !errors.Is(err, ErrCorrupt) {
			t.Errorf("a wrong checksum: %v", err)
		}
	}
}

func TestMarkOfATransfer(t *testing.T) {
	t.Parallel()
	mark := strings.Repeat("0a1b", 10)
	if ks, _, err := loadText(t, smallRDB+mark, LoadOptions{}); err != nil || show(ks, "a") != "0:a=1" {
		t.Error(err)
	}
	if _, _, err := loadText(t, smallRDB+mark+text("DEL a"), LoadOptions{Last: true}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with more behind it: %v", err)
	}
}

func TestCommandsOfModules(t *testing.T) {
	t.Parallel()
	var left leftout.List
	ks, _, err := loadText(t, text("SET c 1", "TS.MADD j 1 1 k 1 2 \x1bl 1 3", "TS.ADD k 2 2", "DEL k", "RENAME j b", "FT.CREATE c SCHEMA f TEXT",
		"OWN.NOTE c", "RENAME c a", "SELECT 1", "BF.ADD f 1"), LoadOptions{LeftOut: &left})
	const want = `indexes of the module RediSearch or valkey-search (FT.*): 1 request
the commands "OWN.*" of a module: 1 key ("a"), 1 request
values of the module RedisBloom (MBbloom--): 1 key ("f" in database 1), 1 request
values of the module RedisTimeSeries (TSDB-TYPE): 2 keys ("\x1bl", "b"), 2 requests`
	if got := strings.Join(left.Lines(), "\n"); err != nil || got != want || show(ks, "a", "b", "c") != "0:a=1" || left.Keys(0) != 3 || left.Count() != 5 {
		t.Errorf("%v, %s:\n%s", err, show(ks, "a", "b", "c"), got)
	}
	for _, r := range []string{"EVAL return 0", "EXSET a 1", "KEYDB.HRENAME h a b", "TRIMSLOTS RANGES 1 0 1"} {
		if _, _, err := loadText(t, text(r), LoadOptions{LeftOut: &left}); !errors.Is(err, ErrUnsupported) {
			t.Errorf("%s, which may write ordinary keys: %v", r, err)
		}
	}
}

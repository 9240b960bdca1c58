package aof

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"sync"
)

// headSize is how many bytes tell what a file is.
const headSize = 4096

// otherKind is the ErrCorrupt of a file that may be sound, but is of another kind.
type otherKind string

func (k otherKind) Error() string { return "it is " + string(k) }
func (k otherKind) Unwrap() error { return ErrCorrupt }

// What to do.
const (
	getDump = "; get the server's data with `redis-cli --rdb dump.rdb`, and import that"
	unpack  = "; unpack it, and import the RDB file or the directory that it contains"
	asBytes = ", which damages it irreversibly; copy the original as a binary file, or have `redis-cli --rdb dump.rdb` write the file itself"
)

// signatures are how binary files begin.
var signatures = []struct {
	begins string
	is     otherKind
}{
	{"PK\x03\x04", "a zip archive" + unpack},
	{"7z\xbc\xaf", "a 7z archive" + unpack},
	{"Rar!", "a RAR archive" + unpack},
	{"\x28\xb5\x2f\xfd", "compressed with zstd; unpack it with `zstd -d`"},
	{"\xfd7zXZ", "compressed with xz; unpack it with `xz -d`"},
	{"BZh", "compressed with bzip2; unpack it with `bzip2 -d`"},
	{"\x04\x22\x4d\x18", "compressed with lz4; unpack it with `lz4 -d`"},
	{"VCS\x01", "an RDB file that Valkey has compressed as a whole; run `CONFIG SET rdbcompression yes` there, and save again"},
	{gzipMagic, "gzipped twice; unpack it once with `gzip -d`"},
	{"\xff\xfe", "text in UTF-16, as written by PowerShell's > redirection" + asBytes},
	{"\xfe\xff", "text in UTF-16" + asBytes},
	{"UkVESVMw", "an RDB file in base64; decode it with `base64 -d`"},
	{"VkFMS0VZ", "an RDB file in base64; decode it with `base64 -d`"},
	{"Salted__", "encrypted with openssl; decrypt it first"},
	{"age-encryption.org/", "encrypted with age; decrypt it first"},
	{"-----BEGIN PGP", "encrypted with PGP; decrypt it first"},
	{"SQLite format", "an SQLite database" + getDump},
	{"RDSG", "a segment of a Redoubt cluster's log; import a snapshot of that cluster, or rebuild it with `redoubt recover`"},
	{"RDE", "an entry of a Redoubt cluster's log; import a snapshot of that cluster, or rebuild it with `redoubt recover`"},
	{"RDBTENC", "an encrypted Redoubt snapshot; import it as downloaded, not gzipped, with its --encryption-key"},
	{"\x00\x00\x00\x00\x00\x00\x00\x00", "filled with zeros at the start, like an unfinished copy or download; copy it again"},
}

type textKind struct {
	like *regexp.Regexp
	is   otherKind // "": one that Load reads
}

// texts are tried in this order.
var texts = sync.OnceValue(func() []textKind {
	re := regexp.MustCompile
	return []textKind{
		{re(`^(REDIS|VALKEY)(\d|$)`), ""},
		{re(`^(#TS:\d+\r*\n)?\*\d+(\r\r)?\n`), "an append-only file whose line endings were converted" + asBytes},
		{re(`^(#TS:|(#.*\n)*\*(\d|$))`), ""},
		{re(`^\x{feff}(REDIS\d|VALKEY\d|\*\d|#TS:)`), "a Redis file that was saved as text" + asBytes},
		{re(`^(sending REPLCONF|SYNC sent|Warning: Using a password)`), "the console output of redis-cli; import the file that was named after --rdb"},
		{re(`^(\(error\) |-)?(NOAUTH|NOPERM|WRONGPASS|ERR) `), "a Redis error message; read it, and fetch the file again"},
		{re(`^version https://git-lfs`), "a Git LFS pointer; fetch the file with `git lfs pull`"},
		{re(`<Error>\s*<Code>`), "an S3 error message in XML, saved in place of the object; read it, and download the file again"},
		{re(`^\x{feff}?\s*<`), "HTML or XML, perhaps a page that was saved in place of the download; download the file again"},
		{re(`(?s)^\s*\{.*"written_by"`), "the manifest of a Redoubt snapshot; import the .rdb file in the same directory, or use --from-cluster and --from-snapshot"},
		{re(`^\x{feff}?\s*[{\[]`), "JSON" + getDump},
		{re(`^\x{feff}?file .* seq \d+ type `), "the manifest of append-only files; give it a name that ends in .manifest, and import its directory"},
		{re(`(?mi)^\x{feff}?(# (Redis|Valkey) configuration|(bind|port|dir|save|appendonly|maxmemory|requirepass|daemonize|dbfilename) )`),
			"a Redis configuration file; pass it to --config, and import the directory that its `dir` line names"},
		{re(`(?m)^\x{feff}?user \S+ `), "an ACL file; name it with `aclfile` in the nodes' configuration"},
		{re(`(?i)^\x{feff}?(select|set|setex|mset|hm?set|sadd|zadd|[lr]push|xadd|del) `), "commands as text; send them to a running cluster with `redis-cli --pipe`"},
		{re(`^[^\x00-\x1f]*([,;\t][^\x00-\x1f]*)+\r?\n`), "a table (CSV)" + getDump},
	}
})

// checkKind refuses a file by its first bytes unless it is an RDB file, an append-only file or empty.
func checkKind(head []byte) error {
	const tarAt, recordsAt = 257, len("REDIS0000")
	text := string(head)
	if len(head) == 0 {
		return nil
	}
	for _, s := range signatures {
		if strings.HasPrefix(text, s.begins) {
			return s.is
		}
	}
	// The first 100 bytes are a name there; in the files of Redis, a line feed is among them.
	if len(head) > tarAt && strings.HasPrefix(text[tarAt:], "ustar") && bytes.IndexByte(head[:100], '\n') < 0 {
		return otherKind("a tar archive" + unpack)
	}
	// The first record of an RDB file begins with 0xfa, which is no UTF-8.
	if first, _, ok := strings.Cut(text, "\tredis-ver"); ok && strings.HasPrefix(first, "REDIS0") && len(first) > recordsAt && first[recordsAt] != 0xfa && len(first) <= recordsAt+3 {
		return otherKind("an RDB file that was handled as text" + asBytes)
	}
	for _, k := range texts() {
		switch {
		case !k.like.Match(head):
		case k.is == "":
			return nil
		default:
			return k.is
		}
	}
	return otherKind(fmt.Sprintf("of an unknown kind: it begins with %q, which matches neither an RDB file nor an append-only file%s", head[:min(len(head), 6)], getDump))
}

// isTrailer reports whether all that follows an RDB file is what a server adds to it: the 40
// digits that end a transfer, which `redis-cli --rdb -` cannot take back, or Dragonfly's padding.
func isTrailer(rest []byte, dragonfly bool) bool {
	const mark = 40
	return len(rest) == mark && len(bytes.Trim(rest, "0123456789abcdef")) == 0 || dragonfly && len(bytes.Trim(rest, "\x00")) == 0
}

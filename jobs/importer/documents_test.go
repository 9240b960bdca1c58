package importer

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/searchdata"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// jsonSource stands for a Valkey with JSON and search modules, of which there are no packages. A node holds its data and
// answers its commands. jsonSource adds INFO and replication.
type jsonSource struct {
	*peer // the node
	front Server

	mu      sync.Mutex
	barred  []string // commands
	offset  int
	backlog string // ends at offset
	replica net.Conn
}

const jsonSourceID = "0123456789012345678901234567890123456789"

func startJSONSource(t *testing.T, node *peer) *jsonSource {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &jsonSource{peer: node, front: Server{Address: ln.Addr().String()}}
	var wg sync.WaitGroup
	t.Cleanup(func() { ln.Close(); wg.Wait() })
	wg.Go(func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			wg.Go(func() { s.serve(c) })
		}
	})
	return s
}

func encode(args ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(args))
	for _, a := range args {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(a), a)
	}
	return text
}

// serve forwards a connection. Its own replies go through the node too, which keeps them in order.
func (s *jsonSource) serve(c net.Conn) {
	defer c.Close()
	node, err := net.Dial("tcp", s.Address)
	if err != nil {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer node.Close()
	wg.Go(func() { io.Copy(c, node) })
	for in := respreply.NewReader(c); ; {
		request, err := in.Next()
		if err != nil {
			return
		}
		var args []string
		for _, a := range request.List {
			args = append(args, a.String())
		}
		s.mu.Lock()
		switch {
		case slices.Contains(s.barred, args[0]):
			args = []string{"NOSUCHCOMMAND"}
		case args[0] == "INFO":
			args = []string{"ECHO", s.describe()}
		case args[0] == "PSYNC":
			s.replica, args = c, nil
			if missed := s.offset + 1 - int(request.At(2).Int()); request.At(1).String() == jsonSourceID && missed <= len(s.backlog) {
				fmt.Fprintf(c, "+CONTINUE %s\r\n%s", jsonSourceID, s.backlog[len(s.backlog)-missed:])
				break
			}
			file := s.snapshot()
			fmt.Fprintf(c, "+FULLRESYNC %s %d\r\n$%d\r\n%s", jsonSourceID, s.offset, len(file), file)
		case s.replica == c: // an acknowledgement
			args = nil
		case args[0] == "REPLCONF":
			args = []string{"READWRITE"}
		}
		if s.mu.Unlock(); args != nil {
			io.WriteString(node, encode(args...))
		}
	}
}

func (s *jsonSource) describe() string {
	keyspace, _ := s.try([]string{"INFO", "keyspace"}) // the importer notices if it is missing
	return fmt.Sprintf("redis_version:7.2.4\r\nmodule:name=json,ver=10002\r\nmodule:name=search,ver=21005\r\nrole:master\r\nmaster_replid:%s\r\nmaster_repl_offset:%d\r\n"+
		"repl_backlog_active:1\r\nrepl_backlog_first_byte_offset:%d\r\n%s", jsonSourceID, s.offset, s.offset+1-len(s.backlog), keyspace)
}

// snapshot is an RDB file of database 0, without a checksum. Its keys are shorter than 64 bytes.
func (s *jsonSource) snapshot() string {
	const dumpTrailer = 10
	indexes, _ := s.try([]string{"FT._LIST"})
	libraries, _ := s.try([]string{"FUNCTION", "DUMP"})
	file := searchdata.RediSearch(strings.Fields(indexes)...) + libraries[:max(0, len(libraries)-dumpTrailer)] + "\xfe\x00"
	keys, _ := s.try([]string{"KEYS", "*"}) // the importer notices if they are missing
	for key := range strings.FieldsSeq(keys) {
		if dump, err := s.try([]string{"DUMP", key}); err == nil {
			file += dump[:1] + string(rune(len(key))) + key + dump[1:len(dump)-dumpTrailer]
		}
	}
	return searchdata.File(file)
}

func (s *jsonSource) dropBacklog() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backlog = ""
}

// write runs a script, and replicates another.
func (s *jsonSource) write(script, replicated string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.do(script)
	for _, args := range words(replicated) {
		text := encode(args...)
		s.offset, s.backlog = s.offset+len(text), s.backlog+text
		io.WriteString(s.replica, text) // an importer that has left gets it from the backlog
	}
}

// Documents arrive by PSYNC, by DUMP and by typed reads, and the cluster's own index has them.
func TestDocuments(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	site := newSite(t)
	to, from := site.cluster(t), startJSONSource(t, site.cluster(t))
	long := `"` + strings.Repeat("x", 1000) + `"`
	large := fmt.Sprintf(`{"n":1,"a\"b":[%s[%s1]],"z":18446744073709551615}`, strings.Repeat(long+",", 400), strings.Repeat(long+",", 400)) // goes in pieces
	from.await(`JSON.SET doc:small $ {"n":2,"list":[1,2.0,3],"o":{"n":0}}`, "OK")
	from.do("JSON.SET doc:large $ " + large + `; JSON.SET emptied $ {"a":1}`)
	to.await("FT.CREATE docs ON JSON PREFIX 1 doc: SCHEMA $.n AS n NUMERIC", "OK")
	same := func() {
		t.Helper()
		to.want("DEBUG DIGEST", from.do("DEBUG DIGEST"))
		to.want("JSON.GET emptied", "{}")
		to.want("FT.SEARCH docs * SORTBY n NOCONTENT", "3 doc:large doc:new doc:small")
	}

	c := Config{Target: to.Server, Sources: []Server{from.front}}
	r := begin(t, c).reach(PhaseFollowing)
	const edits = `JSON.NUMINCRBY doc:small $..n 10; MULTI; JSON.DEL doc:small $.list[?(@>1)]; JSON.MSET doc:new $ {"n":5} doc:large .z null; EXEC; ` +
		`JSON.MERGE doc:small . {"o":null}; JSON.ARRPOP doc:small list`
	from.write(edits, edits)
	from.write("JSON.SET emptied $ {}", "JSON.DEL emptied $.a") // Valkey keeps the key
	from.write(`JSON.SET doc:new $.v [[],[1,2],"",false]`, `JSON.SET doc:new $.v [[1,2],[1,2,3],"s",true]; `+
		"JSON.ARRTRIM doc:new $.v[0] 0 -1; JSON.ARRTRIM doc:new $.v[1] -1 1; JSON.CLEAR doc:new $.v[2:]")
	to.await("JSON.GET doc:new v", `[[],[1,2],"",false]`)
	from.write("PING", "FT.CREATE other SCHEMA s GEOSHAPE")
	r.refused("--skip-unsupported")
	same()

	c.Replace, c.SkipUnsupported, c.WritersStopped = true, true, true
	r = begin(t, c).reach(PhaseFollowing)
	from.write("FT.CREATE other SCHEMA t TEXT; JSON.NUMINCRBY doc:new n 1", "FT.CREATE other SCHEMA s GEOSHAPE; JSON.NUMINCRBY doc:new n 1")
	if got := r.switched(); got.Keys != 4 || got.Compared == 0 || !regexp.MustCompile(`(?i)skipped.*(search|FT)`).MatchString(got.String()) {
		t.Errorf("result: %v", got)
	}
	same()
	to.want("FT._LIST", "docs")

	for _, barred := range []string{"PSYNC", "DUMP"} {
		from.mu.Lock()
		from.barred = append(from.barred, barred)
		from.mu.Unlock()
		begin(t, c).switched()
		same()
	}
}

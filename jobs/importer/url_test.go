package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestURLsAsPeopleWriteThem(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1:7": "redis://10.0.0.1:7 ", "old.example.com": "redis://old.example.com:6379 ", ":pw@h:7": "redis://h:7 pw", `"redis://h:7"`: "redis://h:7 ",
		"redis://h:7/0?socket_timeout=5&health_check_interval=2": "redis://h:7 ", "redis://h:7?db=0": "redis://h:7 ", "redis://[fe80::1%25eth0]": "redis://[fe80::1%25eth0]:6379 ",
		"redis://:a^b@h": "redis://h:6379 a^b", "redis://:a b@h": "redis://h:6379 a b", "redis://:pä@h": "redis://h:6379 pä", "redis://u:[a:b]+{|}@h": "redis://u@h:6379 [a:b]+{|}",
		"redis://h?username=u&password=pw&ssl=True": "rediss://u@h:6379 pw", "rediss://h/0?ssl_cert_reqs=CERT_REQUIRED": "rediss://h:6379 ",
	} {
		if s, err := ParseURL(text); err != nil || s.URL()+" "+s.Password != want {
			t.Errorf("%q: %s %s, %v", text, s.URL(), s.Password, err)
		}
	}
	for text, want := range map[string]string{
		"": "no host", "redis://:secret": "no host", "redis://u:secret": "port", "redis://h:7,h2:7": "one host", "redis://::1": "brackets", "redis:/:secret@h": "must begin with",
		"redis://h/3": "all databases", "redis://h?db=3": "all databases", "redis://h/secret": "remove what follows", "redis://h#secret": "remove what follows",
		"redis://:sec/ret@h": "%2F", "redis://:secret?@h": "%3F", "redis://:secret%@h": "%25", "redis://h?secret": "parameter 1: not supported", "redis://h?a=%secret": "malformed",
		"rediss://h?db=0&ssl_cert_reqs=none": "parameter 2: TLS", "rediss://h?ssl=false": "TLS", "unix:///run/secret.sock": "Unix sockets", "/run/redis.sock": "Unix sockets",
		"redis+sentinel://:secret@h/main": "Sentinel", "dump.rdb": "snapshot import",
		"--background": "a flag", "-h": "a flag", "--timeout=5s": "a flag", "redis://--background": "not a valid name", ".": "not a valid name", "a..b:7": "not a valid name",
	} {
		if _, err := ParseURL(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func FuzzParseURL(f *testing.F) {
	f.Add("rediss://u:p%2F@[::1]:7/0?db=0")
	f.Add("h:1?password=p&ssl=1")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := ParseURL(text)
		if err != nil {
			return
		}
		describe := func(s Server) string { return fmt.Sprint(s.Address, s.User, s.TLS != nil) }
		if again, err := ParseURL(s.URL()); err != nil || again.Password != "" || describe(again) != describe(s) {
			t.Fatalf("%q becomes %q, which is read as %+v, %v", text, s.URL(), again, err)
		}
	})
}

func TestStraySpaceInPasswordIsNamed(t *testing.T) {
	t.Parallel()
	s := Server{Address: testenv.StartRedis(t, "--requirepass", "sesame").Addr, Password: "sesame "}
	if _, err := s.connect(t.Context()); err == nil || !strings.Contains(err.Error(), "white space") || strings.Contains(err.Error(), "sesame") {
		t.Error(err)
	}
}

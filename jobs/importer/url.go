package importer

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Errors of ParseURL. None may repeat a part of the text: in a malformed URL, any part can be the password.
var (
	errNoHost   = errors.New("the URL has no host: write redis://[user:password@]host:6379")
	errHost     = errors.New("the URL's host is not a valid name or IP address: write redis://[user:password@]host:6379, with one host, and an IPv6 address in brackets")
	errFlag     = errors.New("that is a flag, not a server: if a shell variable should give the URL, check that it is not empty")
	errPort     = errors.New("the URL's port must be between 1 and 65535")
	errScheme   = errors.New("the URL must begin with redis://, or rediss:// for TLS")
	errSocket   = errors.New("a migration cannot use Unix sockets: give the server's TCP address, as redis://host:6379")
	errFile     = errors.New("that is a file, not a server: pass it to `redoubt snapshot import`")
	errSentinel = errors.New("a migration cannot use Sentinel: give the address of the primary, as redis://host:6379")
	errDatabase = errors.New("a migration copies all databases and keeps their numbers: remove the database number from the URL")
	errPath     = errors.New("the URL must end with the host or port: remove what follows")
	errLogin    = errors.New("the URL has / ? or # before its @; in a user name or password, write them as %2F %3F %23")
	errPercent  = errors.New("the URL's user name or password has a % that starts no escape: write it as %25")
	errQuery    = errors.New("the URL's query is malformed: remove it")
)

var (
	hostName = regexp.MustCompile(`^[\pL\pN_][\pL\pN_-]*(\.[\pL\pN_][\pL\pN_-]*)*\.?$`)
	zoneName = regexp.MustCompile(`^[\pL\pN_.-]*$`)
	fileName = regexp.MustCompile(`\.(rdb|aof|gz)$`)
	// tuning matches query parameters by which client libraries set up their connections. They mean nothing to an import.
	tuning = regexp.MustCompile(`timeout|retr(y|ies)|backoff|pool|conn|keepalive|health|idle|encoding|decode|protocol|family|client_?name|buffer`)
)

// ParseURL reads [redis[s]://][user:password@]host[:port], also with database 0 and the query parameters of client
// libraries. In a user name or password, only / ? # and % need to be escaped. Its errors repeat nothing of the text.
func ParseURL(text string) (s Server, err error) {
	rest := strings.TrimSpace(text)
	if len(rest) > 1 && strings.ContainsAny(rest[:1], `"'`) && rest[0] == rest[len(rest)-1] {
		rest = rest[1 : len(rest)-1]
	}
	scheme, after, ok := strings.Cut(rest, "://")
	switch scheme = strings.ToLower(scheme); {
	case strings.HasPrefix(rest, "-") && !strings.Contains(rest, "@"):
		return Server{}, errFlag
	case !ok && fileName.MatchString(rest):
		return Server{}, errFile
	case strings.HasPrefix(rest, "/"), strings.HasPrefix(scheme, "unix:"), ok && (strings.Contains(scheme, "unix") || strings.Contains(scheme, "socket")):
		return Server{}, errSocket
	case ok && strings.Contains(scheme, "sentinel"):
		return Server{}, errSentinel
	case !ok && !strings.Contains(rest, ":/"):
	case scheme == "redis", scheme == "valkey", scheme == "tcp":
		rest = after
	case scheme == "rediss", scheme == "valkeys", scheme == "tls":
		rest = after
		s.useTLS()
	default:
		return Server{}, errScheme
	}
	authority, tail := rest, ""
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		authority, tail = rest[:i], rest[i:]
	}
	if strings.Contains(tail, "@") {
		return Server{}, errLogin
	}
	if login, address, ok := strings.CutLast(authority, "@"); ok {
		if s.User, s.Password, err = parseLogin(login); err != nil {
			return Server{}, err
		}
		authority = address
	}
	if s.Address, err = parseAddress(authority); err == nil {
		err = s.applyTail(tail)
	}
	if err != nil {
		return Server{}, err
	}
	return s, nil
}

func (s *Server) useTLS() { s.TLS = &tls.Config{MinVersion: tls.VersionTLS12} }

func parseLogin(text string) (user, password string, _ error) {
	user, password, _ = strings.Cut(text, ":")
	user, userErr := url.PathUnescape(user)
	password, passwordErr := url.PathUnescape(password)
	if userErr != nil || passwordErr != nil {
		return "", "", errPercent
	}
	return user, password, nil
}

func parseAddress(text string) (string, error) {
	host, port := text, ""
	if i := strings.LastIndexByte(text, ':'); i > strings.LastIndexByte(text, ']') {
		host, port = text[:i], text[i+1:]
	}
	host, err := url.PathUnescape(host)
	switch {
	case err != nil:
		return "", errHost
	case host == "":
		return "", errNoHost
	case host[0] == '[' && host[len(host)-1] == ']':
		host = host[1 : len(host)-1]
		if ip, err := netip.ParseAddr(host); err != nil || !zoneName.MatchString(ip.Zone()) {
			return "", errHost
		}
	case !hostName.MatchString(host):
		return "", errHost
	}
	port = cmp.Or(port, "6379")
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", errPort
	}
	return net.JoinHostPort(host, port), nil
}

// applyTail reads the path and the query.
func (s *Server) applyTail(tail string) error {
	path, query, _ := strings.Cut(tail, "?")
	switch db := strings.Trim(path, "/"); {
	case strings.Contains(tail, "#"), strings.Trim(db, "0123456789") != "":
		return errPath
	case db != "" && db != "0":
		return errDatabase
	}
	parameters, err := url.ParseQuery(query)
	if err != nil {
		return errQuery
	}
	for i, pair := range strings.Split(query, "&") {
		name, _, _ := strings.Cut(pair, "=")
		if err := s.applyParameter(strings.ToLower(name), parameters.Get(name)); err != nil {
			return fmt.Errorf("query parameter %d: %w", i+1, err)
		}
	}
	return nil
}

// applyParameter rejects what it does not know, which might be a security setting.
func (s *Server) applyParameter(name, value string) error {
	is := func(words ...string) bool { return slices.Contains(words, strings.ToLower(value)) }
	switch {
	case name == "db", name == "database":
		if !is("0") {
			return errDatabase
		}
	case name == "username":
		s.User = cmp.Or(s.User, value)
	case name == "password":
		s.Password = cmp.Or(s.Password, value)
	case (name == "ssl" || name == "tls") && is("true", "1", "yes"):
		s.useTLS()
	case (name == "ssl" || name == "tls") && is("false", "0", "no") && s.TLS == nil:
	case name == "ssl_cert_reqs" && is("required", "cert_required"):
	case strings.HasPrefix(name, "ssl"), strings.HasPrefix(name, "tls"), strings.Contains(name, "verify"):
		return errors.New("TLS cannot be configured in the URL, and certificates are always verified: use rediss://, and give the CA separately (--from-ca, --to-ca)")
	case name != "" && !tuning.MatchString(name):
		return errors.New("not supported by a migration: remove it")
	}
	return nil
}

// URL is the server's URL in its plainest form, without the password.
func (s Server) URL() string {
	u := url.URL{Scheme: "redis", Host: s.Address}
	if s.TLS != nil {
		u.Scheme = "rediss"
	}
	if s.User != "" {
		u.User = url.User(s.User)
	}
	return u.String()
}

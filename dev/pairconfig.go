package dev

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// Pair names the other region of the first cluster. The directory remembers it.
type Pair struct {
	StandbyOf   string // the directory of a running dev, or s3://bucket/prefix
	MirrorTo    string // s3://bucket/prefix
	Endpoint    string // of the other region's S3 service
	Credentials string // a file with its keys; default: the AWS SDK's
}

func isBucket(name string) bool { return storeurl.ServiceOf(name) != "" }

// checkPair is check for Config.Pair. It sets c.peer, and the settings that a standby inherits.
func (c *Config) checkPair() (err error) {
	given := c.Pair
	switch u, err := url.Parse(given.Endpoint); {
	case given.StandbyOf != "" && (given.MirrorTo != "" || c.Recover || len(c.Import) > 0 || c.From.Dir != "" || c.Shards > 0):
		return errors.New("--standby-of takes the data and the shards from the other region: remove --mirror-to, --recover, --import, --from-dir and --shards")
	case given.MirrorTo != "" && !isBucket(given.MirrorTo):
		return fmt.Errorf("--mirror-to must be %s. To pair two directories, start the second one with --standby-of %s", storeurl.Forms, c.Dir)
	case given.Endpoint != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https"):
		return errors.New("--peer-endpoint must be a URL that begins with http:// or https://")
	}
	p := &c.peer
	if *p, err = readPeer(c.Dir); err != nil {
		return err
	}
	switch other := cmp.Or(given.StandbyOf, given.MirrorTo); {
	case other == "" || other == p.Store.URL:
	case isBucket(other):
		p.Store = peerStore{URL: other}
	default:
		if err := p.inherit(other, c.Dir); err != nil {
			return fmt.Errorf("--standby-of: %w", err)
		}
	}
	p.Store.Endpoint, p.Second = cmp.Or(given.Endpoint, p.Store.Endpoint), p.Second || given.StandbyOf != ""
	if given.Credentials != "" && cmp.Or(storeurl.ServiceOf(p.Store.URL), storeurl.S3) != storeurl.S3 {
		if p.Store.KeyFile, err = filepath.Abs(given.Credentials); err != nil {
			return err
		}
	} else if given.Credentials != "" {
		if p.Store.AccessKey, p.Store.SecretKey, err = readCredentials(given.Credentials); err != nil {
			return fmt.Errorf("--peer-credentials must be an AWS credentials file with a [default] profile: %s", given.Credentials)
		}
	}
	if len(c.EncryptionKeys) == 0 {
		c.EncryptionKeys = p.EncryptionKeys
	}
	c.RequirePass, c.EncryptSnapshots = cmp.Or(c.RequirePass, p.RequirePass), c.EncryptSnapshots || p.EncryptSnapshots
	c.Settings.ClusterEnabled = c.Settings.ClusterEnabled || p.ClusterEnabled
	return nil
}

// inherit reads the bucket and the settings of the dev in another directory. That must be running, unless p has them.
func (p *peer) inherit(other, own string) error {
	dir, err := filepath.Abs(other)
	if err != nil {
		return err
	}
	e, err := ReadEndpoints(dir)
	switch {
	case sameDir(dir, own):
		return errors.New("the standby needs a directory of its own: name a new one with --dir")
	case err != nil && dir == p.Store.Dir:
		return nil
	case err != nil:
		return fmt.Errorf("start that dev first: %w", err)
	case p.Store.URL != "" && p.Store.SecretKey != e.S3.SecretKey:
		return fmt.Errorf("%s is paired with another cluster than that in %s: name a new directory with --dir", own, other)
	}
	theirs, err := readPeer(dir)
	if err != nil {
		return err
	}
	if s := theirs.Store; s.URL != "" && !sameDir(s.Dir, own) && (s.Dir == "" || s.exists()) {
		return fmt.Errorf("%s is already paired with %s: run `redoubt standby detach --dir %[1]s`, and remove %[3]s", other, cmp.Or(s.Dir, s.URL), filepath.Join(other, peerName))
	}
	p.Store.serveBy(dir, e.S3)
	p.EncryptionKeys, p.EncryptSnapshots, p.ClusterEnabled = e.EncryptionKey, e.EncryptSnapshots, e.ClusterEndpoint != ""
	var password []byte
	if e.PasswordFile != "" {
		password, err = os.ReadFile(e.PasswordFile)
	}
	p.RequirePass = strings.TrimSuffix(string(password), "\n")
	return err
}

// serveBy makes s the bucket of the dev in dir.
func (s *peerStore) serveBy(dir string, bucket S3) {
	s.URL, s.Dir, s.AccessKey, s.SecretKey = bucket.URL(), dir, bucket.AccessKey, bucket.SecretKey
}

// exists reports whether s is a dev's bucket, whose directory was neither deleted nor replaced.
func (s peerStore) exists() bool {
	if s.Dir == "" {
		return false
	}
	_, secret, err := readCredentials(filepath.Join(s.Dir, credentialsName))
	return err == nil && secret == s.SecretKey
}

func sameDir(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}

// Second reports whether the directory is created from another dev's, which then has the default ports.
func (c *Config) Second() bool {
	p, _ := readPeer(c.Dir) // Start reports the error
	return c.From.Dir != "" || c.Pair.StandbyOf != "" || p.Second
}

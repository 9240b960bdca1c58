package dev

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"

	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	peerName   = "peer.json"
	peerFormat = 1
	// s3AddressName is in runDir. Unlike redoubt.json it exists during a start, which may wait for the other dev.
	s3AddressName = "s3-address"
)

// peer is what a directory remembers of the other region. It stays usable when that region is gone.
type peer struct {
	Format int       `json:"format"`
	Store  peerStore `json:"store"`
	Second bool      `json:"second,omitempty"` // the directory was created as a standby

	// A standby's defaults for these flags are those of the dev that it was created from.
	RequirePass      string   `json:"requirepass,omitempty"`
	EncryptionKeys   []string `json:"encryption_key,omitempty"`
	EncryptSnapshots bool     `json:"encrypt_snapshots,omitempty"`
	ClusterEnabled   bool     `json:"cluster_enabled,omitempty"`
}

// peerStore is the other region's bucket.
type peerStore struct {
	URL       string `json:"url,omitempty"` // "": there is none yet
	Dir       string `json:"dir,omitempty"` // of the dev that serves it, absolute
	Endpoint  string `json:"endpoint,omitempty"`
	KeyFile   string `json:"key_file,omitempty"`
	AccessKey string `json:"access_key,omitempty"`
	SecretKey string `json:"secret_key,omitempty"`
}

func readPeer(dir string) (p peer, _ error) {
	path := filepath.Join(dir, peerName)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err := cmp.Or(err, json.Unmarshal(b, &p)); err != nil {
		return p, fmt.Errorf("dev: read %s: %w", path, err)
	}
	if p.Format > peerFormat {
		return p, fmt.Errorf("dev: %s has format %d, this redoubt reads up to %d", path, p.Format, peerFormat)
	}
	return p, nil
}

func (p peer) write(dir string) error {
	p.Format = peerFormat
	b, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(dir, peerName), append(b, '\n'))
}

// PeerStore returns the bucket of the other region of the dev in dir, if it has one. That region need not be running.
func PeerStore(dir string) (cfg s3segments.Config, ok bool, err error) {
	p, err := readPeer(dir)
	return p.Store.config(), err == nil && p.Store.URL != "", err
}

func (s peerStore) config() s3segments.Config {
	c := s3segments.Config{URL: s.URL, Cluster: Cluster, Endpoint: s.Endpoint, AccessKey: s.AccessKey, SecretKey: s.SecretKey, KeyFile: s.KeyFile}
	if s.Dir != "" {
		if c.Region = Region; c.Endpoint == "" {
			c.Endpoint, c.Transport = "http://localhost", &http.Transport{DialContext: s.dial, MaxIdleConnsPerHost: 16}
		}
	}
	c.PathStyle = c.Endpoint != ""
	return c
}

// dial connects to the other dev's S3 endpoint, whose port may change at each start.
func (s peerStore) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	running, _, _ := holder(s.Dir)
	addr, err := os.ReadFile(filepath.Join(s.Dir, runDir, s3AddressName))
	if !running || err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("no redoubt dev is running on %s", s.Dir)}
	}
	return new(net.Dialer).DialContext(ctx, network, string(addr))
}

package home

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/roster"
)

// Shared are the settings of the installation, which a machine receives when it joins.
type Shared struct {
	Store           string `json:"store"`
	StoreEndpoint   string `json:"store_endpoint,omitempty"`
	StorePathStyle  bool   `json:"store_path_style,omitempty"`
	StoreCA         string `json:"store_ca,omitempty"` // PEM
	StoreEncryption string `json:"store_encryption,omitempty"`
	StoreKMSKey     string `json:"store_kms_key,omitempty"`
	Region          string `json:"region,omitempty"`
	EndpointAddress string `json:"endpoint_address,omitempty"`
	// FormerAddresses still work like EndpointAddress, and DroppedAddresses no longer do. Both are comma-separated.
	FormerAddresses  string `json:"former_addresses,omitempty"`
	DroppedAddresses string `json:"dropped_addresses,omitempty"`
	// Defaults is the defaults_version of new clusters, fixed when the installation is founded.
	Defaults int `json:"defaults,omitempty"`
	// FinalSnapshots is the control planes' --final-snapshots, which older releases do not set by default. It is no part
	// of Defaults, because a standby inherits that version, and an older region would reject a new one.
	FinalSnapshots bool `json:"final_snapshots,omitempty"`
	// MemoryReserve is what a large server keeps for its other processes, in bytes. It is fixed then too, and for the
	// same reason no part of Defaults. It is 0 in an installation that an earlier release has founded.
	MemoryReserve int64 `json:"memory_reserve,omitempty"`
	// Key names the master key: awskms:ARN, or file:PATH in the first machine's directory. Clusters' specs refer to it,
	// so every machine keeps the key at that path.
	Key string `json:"key"`
	// Options are those of the machine's revision.
	Options Options `json:"options,omitempty"`
}

// Secrets are the same on all machines, apart from Env.
type Secrets struct {
	Authorities Authorities       `json:"authorities"`
	MasterKey   []byte            `json:"master_key,omitempty"` // the content of the key file
	Env         map[string]string `json:"env,omitempty"`        // see UseEnv
	Amendments
}

// Secrets reads the secrets.
func (d Dir) Secrets() (s Secrets, err error) {
	err = d.readJSON(secretsFile, &s)
	return s, err
}

// SaveSecrets replaces the secrets.
func (d Dir) SaveSecrets(s Secrets) error { return d.writeJSON(secretsFile, s) }

// PlaceKey writes the master key to where clusters expect it. It never removes a key from that file.
func PlaceKey(spec string, key []byte) error {
	path, isFile := strings.CutPrefix(spec, "file:")
	if !isFile {
		return nil
	}
	found, err := os.ReadFile(path)
	if err == nil && !bytes.Equal(bytes.TrimSpace(found), bytes.TrimSpace(key)) {
		return replaceKey(path, found, key)
	}
	if errors.Is(err, fs.ErrNotExist) {
		if err = os.MkdirAll(filepath.Dir(path), 0o700); err == nil {
			err = atomicfile.Write(path, key, 0o600)
		}
	}
	if err != nil {
		return fmt.Errorf("every server needs the master key at %s: %w", path, err)
	}
	return nil
}

func replaceKey(path string, found, key []byte) error {
	present, damaged := masterkey.ParseFile(found)
	switch next, err := masterkey.ParseFile(key); {
	case err != nil, damaged != nil:
	case next.Covers(present):
		return atomicfile.Write(path, key, 0o600)
	case present.Covers(next): // from a revision that this machine has yet to adopt
		return nil
	}
	return roster.Refusef("%s holds a different key than this installation's master key: move it away", path)
}

// WriteStoreCA writes the CA file that StoreConfig and Flags name, if any.
func (d Dir) WriteStoreCA(s Shared) error {
	if s.StoreCA == "" {
		return nil
	}
	return d.Write(StoreCA, []byte(s.StoreCA))
}

func (d Dir) storeCA(s Shared) string {
	if s.StoreCA == "" {
		return ""
	}
	return d.Path(StoreCA)
}

// StoreConfig says how to reach the bucket.
func (d Dir) StoreConfig(s Shared) s3segments.Config {
	return s3segments.Config{
		URL: s.Store, Endpoint: s.StoreEndpoint, Region: s.Region, PathStyle: s.StorePathStyle, Encryption: s.StoreEncryption, KMSKey: s.StoreKMSKey,
		DialTLS: d.StoreTLS(s).Dial,
	}
}

// StoreTLS says how the bucket's certificate is checked.
func (d Dir) StoreTLS(s Shared) tlsfiles.Client {
	return tlsfiles.Client{CAFile: d.storeCA(s), CAFlag: "--store-ca"}
}

// Flags returns the flags with which a command reaches the bucket, and etcd with the certificate cert.
func (d Dir) Flags(s State, cert string) map[string]string {
	all := map[string]string{
		"etcd": strings.Join(s.View.Endpoints(), ","), "etcd-members-file": d.Path(Members),
		"etcd-ca": d.Path(CA), "etcd-cert": d.Path(cert), "etcd-key": d.Path(cert),
		"store": s.Shared.Store, "store-endpoint": s.Shared.StoreEndpoint, "store-ca": d.storeCA(s.Shared), "region": s.Shared.Region,
		"store-encryption": s.Shared.StoreEncryption, "store-kms-key": s.Shared.StoreKMSKey, "encryption-key": s.Shared.Key,
	}
	if s.Shared.StorePathStyle {
		all["store-path-style"] = "true"
	}
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}

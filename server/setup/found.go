package setup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/takeover"
)

// checkFounding decides whether the machine id, which has never run, may found an etcd. resume means that the latest
// record is from its own interrupted attempt.
func checkFounding(latest *founding.Record, id, store string, rebuild bool) (resume bool, err error) {
	switch {
	case latest == nil && rebuild:
		return false, roster.Refusef("%s has no installation to rebuild, and no mirror of one: check --store", store)
	case latest == nil:
		return false, nil
	case latest.Founder.ID == id:
		return true, nil
	case rebuild:
		return false, nil
	}
	return false, roster.Refusef("%s already has an installation, started by server %s on %s.\n"+
		"To add this machine, run `redoubt server token` on one of its servers. If it replaces one, run `redoubt server remove NAME` first.\n"+
		"If all of its machines are lost, add --rebuild and give the master key with --encryption-key.\n"+
		"For a separate installation, choose another --store", store, latest.Founder.Name, latest.Founded.Format(time.DateOnly))
}

// found creates the first etcd of an installation, or the next one for a rebuild.
func (s *setup) found(ctx context.Context) error {
	self, shared := s.state.Self, &s.state.Shared
	*shared = s.request.Shared
	if err := findRegion(ctx, shared); err != nil {
		return err
	}
	if err := s.dir.WriteStoreCA(*shared); err != nil {
		return err
	}
	bucket, err := founding.Open(ctx, s.dir.StoreConfig(*shared))
	if err != nil {
		return err
	}
	defer bucket.Close()
	if err := s.checkClockForInit(ctx, bucket); err != nil {
		return err
	}
	origin, err := s.findOrigin(ctx, bucket)
	if err != nil {
		return err
	}
	record := origin.Record
	resume, err := checkFounding(record, self.ID, shared.Store, s.request.Rebuild)
	if err != nil {
		return err
	}
	if record == nil {
		if err = s.checkStore(ctx, bucket); err == nil {
			record, err = s.newRecord(ctx)
		}
	} else {
		err = s.inherit(ctx, bucket, origin)
	}
	if err != nil {
		return err
	}
	shared.Defaults, shared.FinalSnapshots = record.Defaults, record.FinalSnapshots
	shared.MemoryReserve = record.MemoryReserve
	record.EndpointAddress = cmp.Or(shared.EndpointAddress, record.EndpointAddress)
	shared.Key, shared.EndpointAddress = cmp.Or(shared.Key, record.Key), record.EndpointAddress
	if err := home.PlaceKey(shared.Key, s.secrets.MasterKey); err != nil {
		return err
	}
	if !resume {
		if record, err = bucket.Claim(ctx, *record, self); err != nil {
			return err
		}
	}
	s.state, err = FoundEtcd(ctx, s.dir, s.state, record.Generation, []roster.Machine{self}, s.log)
	return err
}

// findOrigin looks into mirrors only for a rebuild. A standby's installation is founded next to them.
func (s *setup) findOrigin(ctx context.Context, bucket founding.Bucket) (founding.Origin, error) {
	own, err := bucket.Latest(ctx)
	if s3segments.IsNoBucket(err) {
		return founding.Origin{}, refuseMissingBucket(s.state.Shared.Store, s.request.Rebuild)
	}
	if err != nil {
		return founding.Origin{}, fmt.Errorf("cannot read %s: %w", s.state.Shared.Store, err)
	}
	if own == nil && !s.request.Rebuild {
		return founding.Origin{}, nil
	}
	return bucket.Origin(ctx)
}

func refuseMissingBucket(store string, rebuild bool) error {
	advice := "Create the bucket, and run this command again. If it should exist, check --store and --store-endpoint"
	if rebuild { // a new bucket would have nothing to rebuild from
		advice = "Check --store and --store-endpoint. If the bucket is lost, name that of a mirror"
	}
	return roster.Refusef("the bucket of %s does not exist.\n%s", store, advice)
}

// FoundEtcd creates the etcd of a generation that this machine has claimed, and returns the state to save.
func FoundEtcd(ctx context.Context, dir home.Dir, s home.State, generation int, machines []roster.Machine, log *slog.Logger) (home.State, error) {
	s.View = roster.View{Generation: generation, Recovering: generation > 1, Machines: machines}
	founder, err := member.Found(ctx, dir, s.Self, s.View, log)
	s.View.Members, s.MemberID = []roster.Member{founder}, founder.ID
	return s, err
}

// newRecord creates the secrets of a new installation.
func (s *setup) newRecord(ctx context.Context) (*founding.Record, error) {
	record := &founding.Record{Key: "file:" + s.dir.Path(home.MasterKey), Defaults: spec.NewestDefaults, FinalSnapshots: true, MemoryReserve: memoryReserve}
	if _, err := os.Stat(s.dir.Path(home.MasterKey)); s.request.Key == "" && errors.Is(err, fs.ErrNotExist) {
		key := make([]byte, 32)
		rand.Read(key)
		if err := s.dir.Write(home.MasterKey, fmt.Appendf(nil, "%x\n", key)); err != nil {
			return nil, err
		}
	}
	keys, err := s.openKey(record.Key)
	if err != nil {
		return nil, err
	}
	if keys.ARN() != "" {
		record.Key = keys.ID()
	}
	if err := spec.CheckKMSKey(strings.TrimPrefix(record.Key, "awskms:")); err != nil {
		return nil, roster.Refusef("the master key %v", err)
	}
	if s.secrets.Authorities, err = home.NewAuthorities(time.Now()); err != nil {
		return nil, err
	}
	return record, record.Wrap(ctx, keys, s.secrets.Authorities)
}

// inherit takes the secrets of the installation in the bucket, unless one of its servers is running.
func (s *setup) inherit(ctx context.Context, bucket founding.Bucket, origin founding.Origin) error {
	keys, err := s.openKey("file:" + s.dir.Path(home.MasterKey))
	if err != nil {
		return err
	}
	if err := s.inheritSecrets(ctx, origin, keys); err != nil {
		return err
	}
	if keys.ARN() != "" {
		s.state.Shared.Key = keys.ID() // the record may name the replica in a lost region
	}
	ca, err := s.secrets.Authorities.Peer.Parse()
	if err != nil {
		return err
	}
	machines, err := bucket.Machines(ctx)
	if err != nil {
		return err
	}
	if running := peer.Running(ctx, ca.Certificate(), append(machines, origin.Record.Founder)); len(running) > 0 {
		return roster.Refusef("--rebuild is for an installation that has lost all machines, but these are running: %s.\n"+
			"Join them instead. If they have lost etcd, run `redoubt recover --all` on one of them first", strings.Join(running, ", "))
	}
	s.log.Info("watching the bucket for servers that are still running", "for", takeover.WatchTime)
	if len(origin.Mirrors) == 0 {
		return new(takeover.LivenessCheck).Run(ctx, bucket, roster.Survey{}, 0)
	}
	if err := takeover.CheckMirrorsSilent(ctx, bucket, origin.Mirrors); err != nil {
		return err
	}
	return s.moveRevision(ctx, bucket, origin.Record, keys)
}

// moveRevision stores a mirrored revision in this bucket, without the other bucket's encryption settings.
func (s *setup) moveRevision(ctx context.Context, bucket founding.Bucket, record *founding.Record, keys *masterkey.Keys) error {
	if s.secrets.Revision == 0 {
		return nil
	}
	delete(s.secrets.Settings, "store-encryption")
	delete(s.secrets.Settings, "store-kms-key")
	revision, err := record.Seal(ctx, cmp.Or(s.secrets.KeyFile().Keys(), keys), s.state.Self.ID, s.secrets)
	if err == nil {
		err = bucket.Revise(ctx, revision)
	}
	if errors.Is(err, founding.ErrConcurrent) { // an interrupted attempt has stored it
		return nil
	}
	return err
}

// inheritSecrets takes the newest revision, or else the CAs that the installation was founded with.
func (s *setup) inheritSecrets(ctx context.Context, origin founding.Origin, keys *masterkey.Keys) (err error) {
	record, latest := origin.Record, origin.Revision
	if latest.Number == 0 {
		s.secrets.Authorities, err = record.Unwrap(ctx, keys)
		return err
	}
	stored, err := record.Unseal(ctx, keys, latest)
	if err != nil {
		return err
	}
	left := stored.Options().Unportable(s.state.Shared, len(origin.Mirrors) > 0)
	s.secrets = home.Rebuilt(stored, latest.Key.Key, s.secrets, s.request.Shared)
	for _, name := range left {
		s.log.Warn("the rebuild does not restore this setting: if you still need it, repeat it with `redoubt server set`", "name", name, "was", s.secrets.Settings[name])
		delete(s.secrets.Settings, name)
	}
	if len(s.secrets.HeldKeys) < len(stored.HeldKeys) {
		s.log.Warn("the key file lacks keys that the installation had, and cannot open what those have encrypted", "had", stored.HeldKeys)
	}
	return nil
}

// openKey opens the requested master key, or else fallback. The content of a key file becomes part of the secrets.
func (s *setup) openKey(fallback string) (*masterkey.Keys, error) {
	name := cmp.Or(s.request.Key, fallback)
	keys, err := masterkey.Open([]string{name})
	if err != nil {
		return nil, roster.Refusef("--encryption-key must name the master key: %v", err)
	}
	if keys.ARN() == "" {
		s.secrets.MasterKey, err = os.ReadFile(strings.TrimPrefix(name, "file:"))
	}
	return keys, err
}

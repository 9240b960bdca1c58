package node

import (
	"crypto/tls"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node/engine"
)

const (
	errTLSNotServed badValue = "TLS is not served: start the node with --tls-port"
	errTLSUpdate    badValue = "Unable to update TLS configuration. Check server logs."
)

// tlsBinding binds a TLS setting. New values are staged, and validated together at the end of the CONFIG SET,
// because a certificate and its key must change at the same time.
func tlsBinding(name string, at func(*tlsfiles.Server) *string) binding {
	get := func(_ *engine.Engine, s *settings) string {
		t := s.tlsSettings()
		return *at(&t)
	}
	return binding{preset: true, get: get, set: func(e *engine.Engine, s *settings, v config.Value) error {
		if s.tlsFiles == nil {
			if v.Text == get(e, s) {
				return nil
			}
			return errTLSNotServed
		}
		t := s.tlsSettings()
		*at(&t) = v.Text
		if s.tlsStaged == nil {
			s.tlsStagedBy = name
		}
		s.tlsStaged = &t
		return nil
	}}
}

// tlsSettings are those that CONFIG shows, or is about to.
func (s *settings) tlsSettings() tlsfiles.Server {
	switch {
	case s.tlsStaged != nil:
		return *s.tlsStaged
	case s.tlsFiles != nil:
		return s.tlsFiles.Settings()
	}
	return tlsfiles.Server{AuthClients: "yes"}
}

// applyStaged uses what CONFIG SET has staged, all of it or nothing. It returns
// the parameter to name in an error, the first as in Redis.
func (s *settings) applyStaged() (name string, err error) {
	if s.tlsStaged == nil {
		return "", nil
	}
	staged := *s.tlsStaged
	s.tlsStaged = nil
	if err := s.tlsFiles.Change(staged); err != nil {
		s.log.Warn("CONFIG SET of TLS refused", "err", err)
		return s.tlsStagedBy, errTLSUpdate
	}
	return "", nil
}

// requiresCertificates reports whether TLS clients must present a certificate.
func (s *settings) requiresCertificates() bool {
	if s.tlsFiles == nil {
		return false
	}
	return s.tlsFiles.Config().ClientAuth == tls.RequireAndVerifyClientCert
}

// Package kmsstub stands in for AWS KMS on a loopback port: Encrypt and Decrypt of symmetric keys in its JSON
// protocol, with encryption contexts and its errors. Requests must be signed; by whom is not looked at.
// The signature names the region, which knows only its own keys.
package kmsstub

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
)

// Server is a running stand-in.
type Server struct {
	URL string

	mu      sync.Mutex
	keys    map[string]string // by ARN, the error that it is refused with
	wrapped map[string]message
	lost    map[string]int // by region, the requests since its loss
	away    bool
	calls   int
}

// message has the fields of both operations' requests and answers.
type message struct {
	KeyID             string            `json:"KeyId"`
	Plaintext         []byte            `json:",omitempty"`
	CiphertextBlob    []byte            `json:",omitempty"`
	EncryptionContext map[string]string `json:",omitempty"`
}

// Start serves until the test ends.
func Start(t interface{ Cleanup(func()) }) *Server {
	s := &Server{keys: map[string]string{}, wrapped: map[string]message{}, lost: map[string]int{}}
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

// Env leads the AWS SDK of a process here. The process needs credentials of some kind, too.
func (s *Server) Env() []string {
	return []string{"AWS_ENDPOINT_URL_KMS=" + s.URL, "AWS_EC2_METADATA_DISABLED=true"}
}

// Use leads the test's own process here, with credentials.
func (s *Server) Use(t interface{ Setenv(name, value string) }) {
	for _, pair := range append(s.Env(), "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_MAX_ATTEMPTS=1") {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(name, value)
	}
}

// NewKey makes a key and returns its ARN.
func (s *Server) NewKey() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	arn := fmt.Sprintf("arn:aws:kms:us-east-1:111122223333:key/00000000-0000-4000-8000-%012d", len(s.keys)+1)
	s.keys[arn] = ""
	return arn
}

// NewMultiRegionKey makes a key with a replica in each region, and returns their ARNs.
func (s *Server) NewMultiRegionKey(regions ...string) (arns []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := len(s.keys) + 1
	for _, region := range regions {
		arn := fmt.Sprintf("arn:aws:kms:%s:111122223333:key/mrk-%032d", region, id)
		s.keys[arn], arns = "", append(arns, arn)
	}
	return arns
}

// LoseRegion ends every later request to a region without an answer. The result counts those requests.
func (s *Server) LoseRegion(region string) (asked func() int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lost[region] = 0
	return func() int {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.lost[region]
	}
}

// Refuse answers every use of a key with an error such as DisabledException; "": no longer.
func (s *Server) Refuse(arn, code string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys[arn] = code
}

// SetAway ends every connection without an answer, or no longer.
func (s *Server) SetAway(away bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.away = away
}

// Calls is how many requests have come, also while it was away.
func (s *Server) Calls() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	var in message
	err := json.NewDecoder(r.Body).Decode(&in)
	s.mu.Lock()
	defer s.mu.Unlock()
	scope, _, signed := strings.Cut(r.Header.Get("Authorization"), "/kms/aws4_request")
	region := path.Base(scope)
	_, lost := s.lost[region]
	if lost {
		s.lost[region]++
	}
	if s.calls++; s.away || lost {
		panic(http.ErrAbortHandler)
	}
	out, code := message{}, "SerializationException"
	if !signed {
		code = "MissingAuthenticationTokenException"
	} else if err == nil {
		out, code = s.answer(region, r.Header.Get("X-Amz-Target"), in)
	}
	w.Header().Set("Content-Type", "application/x-amz-json-1.1")
	if code != "" {
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(map[string]string{"__type": code, "message": in.KeyID})
		return
	}
	_ = json.NewEncoder(w).Encode(out)
}

func (s *Server) answer(region, operation string, in message) (out message, code string) {
	code, known := s.keys[in.KeyID]
	was, isWrapped := s.wrapped[string(in.CiphertextBlob)]
	switch {
	case !known || !strings.Contains(in.KeyID, ":kms:"+region+":"):
		return out, "NotFoundException"
	case code != "":
		return out, code
	case operation == "TrentService.Encrypt":
		blob := rand.Text()
		s.wrapped[blob] = in
		return message{KeyID: in.KeyID, CiphertextBlob: []byte(blob)}, ""
	case operation != "TrentService.Decrypt":
		return out, "UnknownOperationException"
	case !isWrapped || !maps.Equal(was.EncryptionContext, in.EncryptionContext):
		return out, "InvalidCiphertextException"
	case path.Base(was.KeyID) != path.Base(in.KeyID):
		return out, "IncorrectKeyException"
	}
	return message{KeyID: in.KeyID, Plaintext: was.Plaintext}, ""
}

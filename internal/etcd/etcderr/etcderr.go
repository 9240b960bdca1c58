// Package etcderr tells apart what etcd's errors mean for whoever sent the request.
package etcderr

import (
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Permanent tells errors that sending the same request again cannot cure.
func Permanent(err error) bool {
	if err == nil {
		return false
	}
	if clientv3.IsConnCanceled(err) {
		return true // the caller closed the client
	}
	switch code(err) {
	case codes.InvalidArgument:
		// The user store changed between two requests: the next one knows.
		return !errors.Is(err, rpctypes.ErrAuthOldRevision)
	case codes.PermissionDenied, codes.NotFound, codes.OutOfRange, codes.Unimplemented, codes.DataLoss:
		return true
	}
	return false
}

// Denied reports whether etcd does not know the client's user, or refuses it a permission.
func Denied(err error) bool {
	return code(err) == codes.PermissionDenied || errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrAuthFailed)
}

// LeaseGone tells that a lease has ended or never was.
func LeaseGone(err error) bool { return errors.Is(err, rpctypes.ErrLeaseNotFound) }

// proposalDropped is the text of raft.ErrProposalDropped, for which etcd has no error code.
const proposalDropped = "raft proposal dropped"

// Dropped reports whether etcd refused a write before it was logged, as it does while its leader changes.
func Dropped(err error) bool {
	var grpcErr interface{ GRPCStatus() *status.Status }
	if !errors.As(err, &grpcErr) {
		return false
	}
	s := grpcErr.GRPCStatus()
	return s.Code() == codes.Unknown && s.Message() == proposalDropped
}

func code(err error) codes.Code {
	var e rpctypes.EtcdError
	if errors.As(err, &e) {
		return e.Code()
	}
	return status.Code(err)
}

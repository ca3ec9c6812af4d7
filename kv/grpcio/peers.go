package grpcio

import "github.com/holdfastdb/holdfast/kv/kvpb"

// PeerTransport serves the streams of other nodes; *peer.Transport implements it.
type PeerTransport interface {
	// Serve serves one stream. authorize returns an error if the client of the stream may not act
	// as the given node. accepted must be called once the client has been accepted as a peer.
	Serve(stream kvpb.Peer_ConnectServer, authorize func(node uint64) error, accepted func()) error
}

// NewPeerService returns the Peer service for a transport. It lets a client act only as the node
// that its certificate names (GRPC-12), and exempts the connections of accepted peers from the
// limits on clients (GRPC-9).
func NewPeerService(transport PeerTransport) kvpb.PeerServer {
	return &peerService{transport: transport}
}

type peerService struct {
	kvpb.UnimplementedPeerServer
	transport PeerTransport
}

// Connect implements the Peer service.
func (s *peerService) Connect(stream kvpb.Peer_ConnectServer) error {
	ctx := stream.Context()
	return s.transport.Serve(stream, clientOf(ctx).authorizeNode, func() { markAsPeer(ctx) })
}

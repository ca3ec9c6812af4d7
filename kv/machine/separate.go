package machine

// pieceBytes is the size of the pieces in which very large saved results are stored, from
// LevelBounds on. An engine holds each of its values in memory as a whole, and many of them at once
// during a compaction.
const pieceBytes = 2 << 20

// pieces returns the number of pieces of a separate result, or 0 if it is stored whole.
func (r *savedResult) pieces() int {
	if r.largeBytes <= pieceBytes {
		return 0
	}
	return (r.largeBytes + pieceBytes - 1) / pieceBytes
}

// separateKey returns, in scratch space, the engine key of a separate result or of one of its
// pieces.
func (t *sessionTable) separateKey(session uint64, r *savedResult, piece int) []byte {
	t.store.keyBuf = t.store.keys.saved(t.store.keyBuf[:0], session, r.seq)
	if r.pieces() > 0 {
		t.store.keyBuf = append(t.store.keyBuf, byte(piece))
	}
	return t.store.keyBuf
}

// writeSeparate adds a separate result to the batch.
func (t *sessionTable) writeSeparate(session uint64, r *savedResult) {
	if r.pieces() == 0 {
		t.store.setRecord(t.separateKey(session, r, 0), r.encoded)
	}
	for i := range r.pieces() {
		t.store.setRecord(t.separateKey(session, r, i), r.encoded[i*pieceBytes:min(r.largeBytes, (i+1)*pieceBytes)])
	}
}

// deleteSeparate adds the deletion of a separate result to the batch.
func (t *sessionTable) deleteSeparate(session uint64, r *savedResult) {
	for i := range max(1, r.pieces()) {
		t.store.deleteRecord(t.separateKey(session, r, i))
	}
}

// readSeparate reads the encoding of a separate result from the engine.
func (t *sessionTable) readSeparate(session uint64, r *savedResult) (encoded []byte, found bool, err error) {
	if r.pieces() == 0 {
		return t.store.getRecord(t.separateKey(session, r, 0))
	}
	encoded = make([]byte, 0, r.largeBytes)
	for i := range r.pieces() {
		piece, found, err := t.store.getRecord(t.separateKey(session, r, i))
		if !found || err != nil {
			return nil, false, err
		}
		encoded = append(encoded, piece...)
	}
	return encoded, true, nil
}

// The responses of /state and /recent. Package cluster documents their fields.

type Level = 'bad' | 'warning' | 'busy' | 'ok';

interface Problem { text: string; fix?: string }
interface Reading { text: string; level: Level }
interface Total extends Reading { name: string; note: string }

interface NodeRow {
  node: number; address: string; state: string; level: Level; zone: string; held: string; led: number; heard: string;
  version: Reading; disk_used: Reading; disk_free: Reading; certificate: Reading;
}

interface KeyspaceRow {
  name: string; state: Reading; keys: string; leases: string; size: string; history: string; quota: string; partition: number; served_by: string;
}

interface ReplicaCell { node: number; role: 'leader' | 'follower' | 'behind' | 'planned' }
interface GroupCell { name: string; leader: number; phase: string; level: Level; contents: string; replicas: ReplicaCell[] }
interface MoveRow { name: string; holds: string; wanted: string; transferred: string }

interface Overview {
  cluster: string; size: string; health?: string; problems: Problem[]; warnings: string[]; totals: Total[]; nodes: NodeRow[];
  keyspaces: KeyspaceRow[]; leaderless: number; under_replicated: string; groups: GroupCell[]; moving: string; moves: MoveRow[];
}

interface Point {
  at: number; requests: number; median: number | null; p99: number | null; commit: number | null; errors: number; codes?: string;
}

interface NodeLoad { node: number; missing?: string; disk: string; disk_level: Level; points: Point[]; rows: Point[] }
interface Recent { nodes: NodeLoad[]; slow?: Problem }

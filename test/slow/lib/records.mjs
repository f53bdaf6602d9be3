// What a run records of its clients. More is worse for each of these.

export const RECORDS = {
  expired: 'Expired sessions',
  lostLeaderships: 'Lost leaderships',
  disconnections: 'Disconnections',
  writeGapMs: 'Longest gap between writes',
  readMs: 'Longest read',
  backlogMs: 'Backlog of the mixing client',
  unrecovered: 'Clients and servers that did not recover',
};

export const isTime = (record) => record.endsWith('Ms');

/** The sums of the counts and the longest times of several clients, and their `writes`. */
export function combine(clients) {
  const entries = [...Object.keys(RECORDS), 'writes'].map((record) => {
    const values = clients.map((client) => client[record] ?? 0);
    const sum = values.reduce((total, value) => total + value, 0);
    return [record, isTime(record) ? Math.max(0, ...values) : sum];
  });
  return Object.fromEntries(entries);
}

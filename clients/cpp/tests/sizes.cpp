// SPDX-License-Identifier: MPL-2.0
// sizes: prints the size of each public type that crosses the library's border, for symbols.txt.
#include <raftbus.h>

#include <cstdio>
#include <raftbus/client.hpp>

#define SAY(type) std::printf("sizeof %s = %zu\n", #type, sizeof(type))

int main() {
    using namespace raftbus;
    SAY(raftbus_error), SAY(Value), SAY(Failure), SAY(Call<Revision>), SAY(Client), SAY(Lock);
    SAY(KeyValue), SAY(Deleted), SAY(Page), SAY(Change), SAY(Txn), SAY(TxnResult), SAY(OpResult);
    SAY(Settings), SAY(ReadOptions), SAY(WriteOptions), SAY(ScanOptions), SAY(WatchOptions);
    SAY(LockOptions), SAY(RequestOptions), SAY(Lease), SAY(LeaseInfo), SAY(LeaseList);
    SAY(Written), SAY(Incremented), SAY(Appended), SAY(DeletedKeys), SAY(Counted), SAY(History);
    SAY(Lifetime), SAY(VersionedKey);
    SAY(raftbus_key_version);
    SAY(raftbus_range);
    SAY(KeyRange);
    SAY(VersionedPage);
    SAY(VersionedWritten);
    SAY(VersionedChange);
    SAY(HistoryEntry);
    SAY(HistoryPage);
    SAY(ExtendedOpResult);
    SAY(ExtendedTxnResult);
    SAY(SortOptions);
    SAY(HistoryOptions);
    SAY(SavedLease);
    SAY(MachineResult);
}

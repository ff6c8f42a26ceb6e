raftbus_library(sim)
# Most of a seed's time is spent in the layers that it simulates.
target_compile_options(raftbus_sim PRIVATE "$<${RAFTBUS_OPTIMIZED}:-O1;-DNDEBUG>")
target_link_libraries(raftbus_sim PUBLIC raftbus_recording raftbus_translator absl::btree)

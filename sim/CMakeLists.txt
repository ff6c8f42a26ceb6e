# The help of `raftbus sim` lists the faults, also in the program without the simulator.
raftbus_library(fault_names ONLY "^faults/faults.cpp")
raftbus_library(sim EXCEPT "^faults/faults.cpp")
# Most of a seed's time is spent in the layers that it simulates.
target_compile_options(raftbus_sim PRIVATE "$<${RAFTBUS_OPTIMIZED}:-O1;-DNDEBUG>")
target_link_libraries(raftbus_sim PUBLIC raftbus_fault_names raftbus_recording raftbus_translator absl::btree)

# The tests of the simulator, and the scenes in virtual time.
raftbus_test(sim_test EXCEPT request_costs_test SUITE sim SEEDS Simulation.Seeds*:MachineSim.Seeds*
    LIBRARIES raftbus_sim)

# This program replaces operator new.
raftbus_test(request_costs_test ONLY request_costs_test SUITE sim LIBRARIES raftbus_sim)
